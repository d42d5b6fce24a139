-- Moves an active job back to waiting as BullMQ's `job.moveToWait` does, whoever holds its lock.
-- KEYS: the prefix of the queue's keys
-- ARGV: the planned job, list entries to search from each end
-- Returns 'applied', 'stale' or the name of a refusal.
local base, job = KEYS[1], planned_job(1)
local hash = base .. job.id
if not is_unchanged(hash, job) then return 'stale' end
local from, direction = locate(base, job, tonumber(ARGV[6]))
if from ~= 'active' then return from or 'stale' end
local fields = redis.call('HMGET', hash, 'priority', 'gid')
if fields[2] then return 'in-group' end
local meta = redis.call('HMGET', base .. 'meta', 'paused', 'concurrency', 'opts.maxLenEvents', 'version')
local list = ready_list(base .. 'wait', base .. 'paused', meta[1], meta[4])
local priority = tonumber(fields[1] or '0') or 0
if priority > 0 and lacks_prioritized(base .. 'meta', version_number(meta[4])) then return 'no-priorities' end
local is_available = not meta[1] and not (meta[2] and redis.call('LLEN', base .. 'active') > tonumber(meta[2]))
local denied = denial(base .. 'meta', 'DEL SREM LREM ZADD XADD RPUSH')
if denied then return denied end

redis.call('DEL', hash .. ':lock')
redis.call('SREM', base .. 'stalled', job.id)
redis.call('LREM', base .. 'active', direction, job.id)
if priority > 0 then
  redis.call('ZADD', base .. 'prioritized', priority * 2 ^ 32, job.id)
else
  redis.call('RPUSH', list, job.id)
end
-- BullMQ sets no marker for a prioritized job, because the worker that calls it is awake.
if is_available then redis.call('ZADD', base .. 'marker', 0, '0') end
redis.call('XADD', base .. 'events', 'MAXLEN', '~', meta[3] or 10000, '*', 'event', 'waiting', 'jobId', job.id, 'prev', 'active')
return 'applied'
