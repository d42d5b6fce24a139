-- Promotes a delayed job, or retries a failed one.
-- ARGV: the planned job, now, list entries to search from each end
-- Returns "applied", "stale", "superseded" or "locked".
local id, set = ARGV[1], ARGV[2]
if not is_unchanged(base .. id, planned_job(1)) or not redis.call('ZSCORE', base .. set, id) then return 'stale' end
if is_superseded(base, planned_job(1), tonumber(ARGV[7])) then return 'superseded' end
local job = redis.call('HMGET', base .. id, 'priority', 'opts')
write('ZREM', base .. set, id)
if set == 'delayed' then
  write('HSET', base .. id, 'delay', 0)
  enqueue(id, tonumber(job[1]) and job[1] or 0, 'LPUSH')
  return commit('applied')
end
if exists(id .. ':lock') then return 'locked' end
local is_json, options = pcall(cjson.decode, job[2] or '{}')
local lifo = is_json and type(options) == 'table' and options.lifo
local is_lifo = lifo and lifo ~= cjson.null and lifo ~= 0 and lifo ~= ''
write('HDEL', base .. id, 'finishedOn', 'processedOn', 'failedReason')
write('HSET', base .. id, 'retriedOn', ARGV[6])
-- Bull ignores the priority of a retried job.
enqueue(id, 0, is_lifo and 'RPUSH' or 'LPUSH')
return commit('applied')
