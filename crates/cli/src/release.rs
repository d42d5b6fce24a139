//! `onceoverd release`: previews the release of a key, asks for confirmation, and applies it.

use crate::change::refused;
use crate::recorder::Recorder;
use crate::{CHANGED, FAILURE, is_confirmed, note, print_result};
use onceover_actions::keys::DeferredAdd;
use onceover_actions::{ActionError, keys as actions};
use onceover_activity::saved::Archive;
use onceover_args::client::ReleaseOptions;
use onceover_backend::{Backend, Error, Guarded};
use onceover_connect::ServerUrl;
use onceover_views::text::key::holder;
use onceover_views::text::visible;
use serde_json::json;

pub async fn release(
    backend: &Guarded,
    address: &ServerUrl,
    archive: &Archive,
    args: &ReleaseOptions,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let found = actions::find(backend, address, &args.queue, &args.key, args.owner.as_deref()).await;
    let key = match found.and_then(|key| actions::require_state(key, args.state)) {
        Ok(key) => key,
        Err(error) => return refused(error, recorder),
    };
    let deferred = if args.drop_deferred { DeferredAdd::Discard } else { DeferredAdd::Keep };
    if key.owner.is_none() && deferred == DeferredAdd::Keep {
        note(format!("There is no key to release. {} Use --drop-deferred to remove the deferred add.", holder(&key)));
        return Ok(CHANGED);
    }
    note(format!("{} in {} on {}", visible(&args.key), visible(&key.queue.to_string()), backend.title()));
    actions::check_release(backend, std::slice::from_ref(&key)).await?;
    let mut result = actions::check_discard(backend, &key, deferred);
    if result.is_ok() {
        let plan = actions::plan_release(backend, std::slice::from_ref(&key), deferred);
        note(actions::preview(&key, deferred));
        crate::saved::print_forecast(backend, &plan).await;
        if !args.yes && !is_confirmed("Release the key?") {
            return Ok(FAILURE);
        }
        result = actions::release(backend, plan).await.into_result("key");
    }
    if matches!(result, Ok(()) | Err(ActionError::Refused(_))) {
        let (queue, owner) = (&key.queue, key.owner.as_ref().map(|owner| &owner.id));
        let row = queue.in_json(json!({ "key": key.key, "owner": owner, "released": result.is_ok() }));
        print_result(args.json, &crate::saved::with_receipt(archive, row));
    }
    if let Err(error) = result {
        return refused(error, recorder);
    }
    note("Released.");
    if let Some(owner) = &key.owner {
        crate::add::offer_replay(backend, address, &key.queue, &[&key.key], &owner.id, false).await;
    }
    Ok(0)
}
