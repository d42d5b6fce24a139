//! Removes the path and query of webhook URLs from what read-only clients receive.

use crate::guard::Access;
use crate::rest::call::JsonResponse;
use onceover_wire::address_class::origin;
use serde_json::Value;

/// Returns whether the response to `cmd` has secrets that this client may not see. It is then always sent as JSON.
pub fn must_redact(access: Access, cmd: &str) -> bool {
    access == Access::ReadOnly && cmd == "ListWebhooks"
}

/// Returns the response to `cmd` as a client with this access may see it.
pub fn response_for(access: Access, cmd: &str, response: JsonResponse) -> JsonResponse {
    if !must_redact(access, cmd) || !response.ok {
        return response;
    }
    let mut json = response.to_value();
    json["data"]["webhooks"].as_array_mut().into_iter().flatten().for_each(shorten_url);
    JsonResponse::ok(json)
}

/// Returns an event's JSON data for read-only clients, or `None` if it needs no change.
pub fn event_data(name: &str, data: &str) -> Option<String> {
    name.strip_prefix("webhook:")?;
    let mut json: Value = serde_json::from_str(data).unwrap_or_default();
    shorten_url(&mut json);
    Some(json.to_string())
}

fn shorten_url(webhook: &mut Value) {
    if let Some(Value::String(url)) = webhook.get_mut("url") {
        *url = origin(url);
    }
}
