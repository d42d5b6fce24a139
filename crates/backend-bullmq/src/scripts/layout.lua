-- Shared by the scripts that make a job ready.
--
-- BullMQ 5 keeps the jobs of a paused queue in `paused`, and resumes by renaming that list over `wait`. BullMQ 6 leaves them in
-- `wait`. Creating `paused` beside a `wait` that has jobs would therefore let a resume by BullMQ 5 delete those jobs.

-- Converts the `version` field of a queue's meta hash to a number, such as 5081006 for `bullmq:5.81.6`. Returns 0 if it is missing
-- or comes from another library, such as BullMQ Pro, whose numbers are its own.
local function version_number(version)
  local major, minor, patch = string.match(version or '', '^bullmq:(%d+)%.(%d+)%.(%d+)')
  return major and major * 1000000 + minor * 1000 + patch or 0
end

-- Returns the list that takes a ready job, and whether to act as BullMQ 5. In a paused queue, an existing list decides. If both
-- exist, only `paused` survives a resume by either version. Otherwise the version that last opened the queue decides.
local function ready_list(wait, paused, is_paused, version)
  if is_paused and redis.call('EXISTS', paused) == 1 then return paused, true end
  if is_paused and redis.call('EXISTS', wait) == 1 then return wait, false end
  local is_v5 = version_number(version) < 6000000
  return is_paused and is_v5 and paused or wait, is_v5
end

-- Returns whether the queue's workers may not read the `prioritized` set. BullMQ 3 and Bull keep priorities in `priority` instead, and
-- only Bull's workers subscribe to `delayed`.
local function lacks_prioritized(meta, version)
  if version >= 3000000 and version < 4000000 then return true end
  local base = string.sub(meta, 1, -#'meta' - 1)
  if version == 0 and redis.call('TYPE', base .. 'priority').ok == 'zset' then return true end
  return (redis.pcall('PUBSUB', 'NUMSUB', base .. 'delayed')[2] or 0) > 0
end

