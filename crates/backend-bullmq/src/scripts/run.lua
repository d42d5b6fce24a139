-- Promotes a delayed job, or retries a failed or completed one.
-- KEYS: hash, the job's sorted set, wait, paused, prioritized, pc, marker, meta, events, active, repeat, waiting-children, dependencies
-- ARGV: the planned job, whose state is the name of the sorted set, then the list entries to search from each end
-- Returns 'applied', 'stale' or the name of a refusal.
local id, from = ARGV[1], ARGV[2]
local job = redis.call('HMGET', KEYS[1], 'timestamp', 'finishedOn', 'parentKey', 'priority', 'opts', 'rjk', 'gid')
if not is_unchanged(KEYS[1], planned_job(1)) then return 'stale' end
if is_superseded(string.sub(KEYS[1], 1, -#id - 1), planned_job(1), tonumber(ARGV[6])) then return 'superseded' end
if job[7] then return 'in-group' end
if from == 'delayed' and is_next_run(KEYS[11], id, job[6]) then return 'next-run' end
-- Redis does not roll a script back, so whatever can fail on unexpected data comes before the first write.
local meta = redis.call('HMGET', KEYS[8], 'paused', 'concurrency', 'opts.maxLenEvents', 'version')
local list, is_v5 = ready_list(KEYS[3], KEYS[4], meta[1], meta[4])
local priority = tonumber(job[4] or '0') or 0
local push = from ~= 'delayed' and cjson.decode(job[5] or '{}').lifo == true and 'RPUSH' or 'LPUSH'
local head = from == 'delayed' and redis.call('LRANGE', list, 0, 0)[1]
-- BullMQ 4 announces delayed jobs with a marker in the list.
local has_marker = head and string.sub(head, 1, 2) == '0:'
local is_available = not meta[1] and not (meta[2] and redis.call('LLEN', KEYS[10]) >= tonumber(meta[2]))
-- BullMQ ignored the priority of a retried job up to 6.3.13.
local version = version_number(meta[4])
if from ~= 'delayed' and (is_v5 or (version >= 6000000 and version <= 6003013)) then priority = 0 end
if priority > 0 and lacks_prioritized(KEYS[8], version) then return 'no-priorities' end
-- A parent that has recorded the job's outcome waits for the job again.
local parent, recorded_in, unrecord = from ~= 'delayed' and job[3], nil, 'HDEL'
if parent and redis.call('EXISTS', parent) == 1 then
  local outcomes = parent .. (from == 'failed' and ':failed' or ':processed')
  if from == 'failed' and redis.call('ZSCORE', parent .. ':unsuccessful', KEYS[1]) then
    recorded_in, unrecord = parent .. ':unsuccessful', 'ZREM'
  elseif redis.call('HEXISTS', outcomes, KEYS[1]) == 1 then
    recorded_in = outcomes
  end
end
-- BullMQ's own retry would run a parent at once, without the results of its unfinished children.
local has_open_children = from ~= 'delayed' and redis.call('EXISTS', KEYS[13]) == 1
local writes = 'ZREM ZADD XADD ' .. (from == 'delayed' and 'HSET ' or 'HDEL ') .. (priority > 0 and 'INCR' or push)
local denied = denial(KEYS[8], writes .. (has_marker and ' LREM' or ''))
  or recorded_in and denial(parent, unrecord .. ' SADD')
if denied then return denied end

if redis.call('ZREM', KEYS[2], id) == 0 then return 'stale' end
if from == 'delayed' then
  redis.call('HSET', KEYS[1], 'delay', 0)
  if has_marker then redis.call('LREM', list, 1, head) end
else
  redis.call('HDEL', KEYS[1], 'finishedOn', 'processedOn', from == 'failed' and 'failedReason' or 'returnvalue')
end
if has_open_children then
  redis.call('ZADD', KEYS[12], job[1] or 0, id)
elseif priority > 0 then
  redis.call('ZADD', KEYS[5], priority * 2 ^ 32 + redis.call('INCR', KEYS[6]) % 2 ^ 32, id)
else
  redis.call(push, list, id)
end
if is_available and not has_open_children then redis.call('ZADD', KEYS[7], 0, '0') end
if recorded_in then
  redis.call(unrecord, recorded_in, KEYS[1])
  redis.call('SADD', parent .. ':dependencies', KEYS[1])
end
local event = has_open_children and 'waiting-children' or 'waiting'
redis.call('XADD', KEYS[9], 'MAXLEN', '~', meta[3] or 10000, '*', 'event', event, 'jobId', id, 'prev', from)
return 'applied'
