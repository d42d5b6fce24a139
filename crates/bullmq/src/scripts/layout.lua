-- Shared by the scripts that make a job ready.
--
-- BullMQ 5 keeps the jobs of a paused queue in `paused`, and resumes by renaming that list over `wait`. BullMQ 6 leaves them in
-- `wait`. Creating `paused` beside a `wait` that has jobs would therefore let a resume by BullMQ 5 delete those jobs.

-- Returns the list that takes a ready job, and whether to act as BullMQ 5. In a paused queue, an existing list decides. If both
-- exist, only `paused` survives a resume by either version. Otherwise the version that last opened the queue decides.
local function ready_list(wait, paused, is_paused, version)
  if is_paused and redis.call('EXISTS', paused) == 1 then return paused, true end
  if is_paused and redis.call('EXISTS', wait) == 1 then return wait, false end
  local is_v5 = tonumber(string.match(version or '', '^bullmq:(%d+)') or '0') < 6
  return is_paused and is_v5 and paused or wait, is_v5
end

