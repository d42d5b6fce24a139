//! Lets the program that hosts a broker supply the wording of decisions, which belongs to a higher layer.

use onceover_engine::api::effects::AddRecord;

/// A function that explains the decision for an add. `ListAdds` returns its result as `why`.
#[derive(Clone, Copy, Debug)]
pub struct Explainer(pub fn(&AddRecord) -> String);

impl PartialEq for Explainer {
    fn eq(&self, other: &Explainer) -> bool {
        std::ptr::fn_addr_eq(self.0, other.0)
    }
}

impl Eq for Explainer {}
