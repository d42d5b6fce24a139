-- Shared by the scripts that check a job's links again at the moment of a change. See also `links.rs`.

-- Returns whether a job is the next run of its schedule. `schedule` is the job's `rjk` field. The middle of the ID depends on
-- the BullMQ version and the schedule's key, but every ID ends with the time of its run.
local function is_next_run(schedules, id, schedule)
  local next_at = schedule and redis.call('ZSCORE', schedules, schedule)
  return next_at and string.sub(id, -#next_at - 1) == ':' .. next_at
end

-- Returns whether a job's parent is waiting for it. `parent` is the job's `parentKey` field.
local function is_awaited(hash, parent)
  return parent and redis.call('SISMEMBER', parent .. ':dependencies', hash) == 1
end

