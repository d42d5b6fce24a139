//! Lets the program that hosts a broker supply the parts of `ListAdds` that belong to a higher layer.

use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::Add;

#[derive(Clone, Copy, Debug)]
pub struct Explainer {
    /// Explains the decision for an add.
    pub why: fn(&AddRecord) -> String,
    /// Encodes the `PUSH` command of an add as MessagePack, without its payload.
    pub command: fn(&Add) -> Vec<u8>,
}

impl PartialEq for Explainer {
    fn eq(&self, other: &Explainer) -> bool {
        std::ptr::fn_addr_eq(self.why, other.why)
    }
}

impl Eq for Explainer {}
