-- Promotes a delayed job or retries a failed one.
-- KEYS: hash, the job's sorted set, wait, paused, prioritized, pc, marker, meta, events, active
-- ARGV: job ID, job version, name of the sorted set
-- Returns: 1 applied, 0 changed since read, -1 in a flow
local job = redis.call('HMGET', KEYS[1], 'timestamp', 'finishedOn', 'parentKey', 'priority', 'opts')
if (job[2] or job[1] or '0') ~= ARGV[2] then return 0 end
if job[3] then return -1 end
-- Redis does not roll a script back, so whatever can fail on unexpected data comes before the first write.
local meta = redis.call('HMGET', KEYS[8], 'paused', 'concurrency', 'opts.maxLenEvents', 'version')
local list, is_v5 = ready_list(KEYS[3], KEYS[4], meta[1], meta[4])
local priority = tonumber(job[4] or '0') or 0
local push = ARGV[3] == 'failed' and cjson.decode(job[5] or '{}').lifo == true and 'RPUSH' or 'LPUSH'
local head = redis.call('LRANGE', list, 0, 0)[1]
if redis.call('ZREM', KEYS[2], ARGV[1]) == 0 then return 0 end
if ARGV[3] == 'delayed' then
  redis.call('HSET', KEYS[1], 'delay', 0)
  -- BullMQ 4 announces delayed jobs with a marker in the list.
  if head and string.sub(head, 1, 2) == '0:' then redis.call('LREM', list, 1, head) end
else
  redis.call('HDEL', KEYS[1], 'finishedOn', 'processedOn', 'failedReason')
  -- BullMQ 5 ignores the priority of a retried job.
  if is_v5 then priority = 0 end
end
if priority > 0 then
  redis.call('ZADD', KEYS[5], priority * 2 ^ 32 + redis.call('INCR', KEYS[6]) % 2 ^ 32, ARGV[1])
else
  redis.call(push, list, ARGV[1])
end
if not meta[1] and not (meta[2] and redis.call('LLEN', KEYS[10]) >= tonumber(meta[2])) then
  redis.call('ZADD', KEYS[7], 0, '0')
end
redis.call('XADD', KEYS[9], 'MAXLEN', '~', meta[3] or 10000, '*', 'event', 'waiting', 'jobId', ARGV[1], 'prev', ARGV[3])
return 1
