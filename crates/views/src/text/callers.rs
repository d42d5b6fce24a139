//! Says which lines of a program made an add.

use crate::text::words::code;
use onceover_backend::trace::{CallSite, Caller};

/// Names the innermost frame and its caller. If `other` starts with the same frames, as with a shared helper, names the first
/// caller that differs.
fn location(callers: &[Caller], other: &[Caller]) -> Option<String> {
    let innermost = code(&callers.first()?.to_string());
    let shared = callers.iter().zip(other).take_while(|(own, other)| own == other).count();
    if shared == 0 && !other.is_empty() {
        return Some(innermost);
    }
    Some(match callers.get(shared.max(1)).or(callers.get(1)) {
        Some(outer) => format!("{innermost}, called from {}", code(&outer.to_string())),
        None => innermost,
    })
}

pub fn sentence(site: &CallSite) -> Option<String> {
    let own = location(&site.callers, &site.first_callers)?;
    Some(match location(&site.first_callers, &site.callers) {
        Some(first) => format!("This add: {own}. The first: {first}."),
        None => format!("Added at {own}."),
    })
}
