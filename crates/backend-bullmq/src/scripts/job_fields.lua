-- The fields that BullMQ and Bull write to a job's hash. `job_hash.rs` reads this list too.
local JOB_FIELDS = [[
  name data opts timestamp delay priority progress processedOn finishedOn retriedOn returnvalue failedReason stacktrace
  attemptsMade atm ats stalledCounter stc parent parentKey rjk nrjid deid defa gid pb
]]

