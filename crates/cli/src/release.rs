//! `onceoverd release`: says what would happen, asks, and does it if all is still so.

use crate::asked::ReleaseWanted;
use crate::{CHANGED, FAILURE, is_confirmed, note, tell};
use onceover_backend::{Backend, Error, Outcome};
use onceover_inspect::backend::{holder, release as consequence, shown};
use serde_json::json;

/// Releases a key.
pub async fn release(place: &dyn Backend, wanted: &ReleaseWanted) -> Result<u8, Error> {
    let text = shown(&wanted.key);
    let Some(key) = place.key(&wanted.queue, &wanted.key).await? else {
        note(&format!("Key {text} is not held in {}.", shown(&wanted.queue)));
        return Ok(CHANGED);
    };
    if let Some(asked) = &wanted.owner
        && key.owner.as_ref().map(|owner| &owner.id) != Some(asked)
    {
        note(&format!("Key {text} is not held by job {}. {}", shown(asked), holder(&key)));
        return Ok(CHANGED);
    }
    if key.owner.is_none() && !wanted.drop_kept {
        note(&format!("There is no key to release. {} Use --drop-deferred to remove the deferred add.", holder(&key)));
        return Ok(CHANGED);
    }
    note(&format!("{text} in {} on {}", shown(&key.queue.to_string()), place.title()));
    note(&consequence(&key, wanted.drop_kept));
    if !wanted.yes && !is_confirmed("Release the key?") {
        return Ok(FAILURE);
    }
    let outcome = place.release(std::slice::from_ref(&key), wanted.drop_kept).await?.pop();
    let is_done = outcome == Some(Outcome::Applied);
    let owner = key.owner.as_ref().map(|owner| &owner.id);
    tell(
        wanted.json,
        &json!({ "prefix": key.queue.prefix, "queue": key.queue.name, "key": key.key, "owner": owner, "released": is_done }),
    );
    match outcome {
        Some(Outcome::Applied) => note("Released."),
        Some(Outcome::Refused(reason)) => note(&format!("Nothing was changed: {reason}")),
        Some(Outcome::Unknown(reason)) => note(&format!("The key may have been released: {reason}")),
        _ => note("Nothing was changed: the key has changed since it was read."),
    }
    Ok(if is_done { 0 } else { CHANGED })
}
