-- Adds a job, unless its ID or its debounce key is in use.
-- ARGV: custom ID or "", name, data, options, timestamp, delay, priority, push command, debounce key or "", its TTL or ""
-- Returns the decision and the job ID. The decision is "collision" if a job has the next number as its custom ID.
local number = tonumber(redis.call('GET', base .. 'id') or 0) + 1
local id = ARGV[1] ~= '' and ARGV[1] or string.format('%d', number)
local delay, key = tonumber(ARGV[6]), ARGV[9] ~= '' and base .. 'de:' .. ARGV[9]
clear_free_id(base, ARGV[1])
write('INCR', base .. 'id')
if ARGV[1] ~= '' and exists(id) then
  publish('duplicated@onceover', id)
  return commit({'existing.job_id', id})
end
local owner = key and redis.call('GET', key)
if owner then
  publish('debounced@onceover', owner)
  return commit({'existing.key', owner})
end
if exists(id) then return {'collision', id} end

write('HSET', base .. id, 'name', ARGV[2], 'data', ARGV[3], 'opts', ARGV[4], 'timestamp', ARGV[5], 'delay', ARGV[6], 'priority', ARGV[7])
if key then
  write('HSET', base .. id, 'deid', ARGV[9])
  if ARGV[10] == '' then write('SET', key, id) else write('SET', key, id, 'PX', ARGV[10]) end
end
if delay > 0 then
  local runs_at = tonumber(ARGV[5]) + delay
  -- The low 12 bits of the score keep the jobs of one millisecond in order.
  write('ZADD', base .. 'delayed', runs_at * 4096 + number % 4096, id)
  publish('delayed', runs_at)
else
  enqueue(id, ARGV[7], ARGV[8])
end
return commit({'created', id})
