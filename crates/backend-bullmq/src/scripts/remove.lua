-- Removes jobs, and the deduplication keys that they own. If a job's hash is gone, removes its ID from the queue.
-- KEYS: the prefix of the queue's keys, which routes the script to the queue's cluster slot
-- ARGV: 'remove' or 'clean', list entries to search from each end, the count so far if the `cleaned` event is due, list entries to
--   search for stray entries, then the jobs
-- Returns 'applied', 'stale' or the name of a refusal for each job.
local base, is_clean, depth = KEYS[1], ARGV[1] == 'clean', tonumber(ARGV[2])
local stray_depth = tonumber(ARGV[4])

local function link_refusal(job)
  local hash = base .. job.id
  local fields = redis.call('HMGET', hash, 'finishedOn', 'parentKey', 'rjk', 'gid', 'deid')
  job.key = fields[5] and redis.call('GET', base .. 'de:' .. fields[5]) == job.id and fields[5]
  if is_awaited(hash, fields[2]) then return 'awaited' end
  if fields[1] or job.state == 'gone' or job.state == 'in-no-list' then return nil end
  if not is_clean and redis.call('EXISTS', hash .. ':dependencies', hash .. ':processed', hash .. ':failed', hash .. ':unsuccessful') > 0 then
    return 'owns-children'
  end
  if is_next_run(base .. 'repeat', job.id, fields[3]) then return 'next-run' end
  return fields[4] and 'in-group' or nil
end

local outcomes, removed, from_list, from_set = {}, {}, '', ''
for first = 5, #ARGV, 7 do
  local job, refusal = planned_removal(first), nil
  refusal, job.from, job.direction = removal_refusal(base, job, depth, stray_depth)
  refusal = refusal or link_refusal(job)
  table.insert(outcomes, refusal or 'applied')
  if not refusal then
    job.redis_keys = keys_of_job(base .. job.id)
    job.strays = stray_entries(base, job.id, stray_depth, job.from, job.direction)
    table.insert(removed, job)
    if job.direction or job.strays[1] then from_list = ' LREM' end
    if not job.direction or job.strays[1] then from_set = ' ZREM' end
  end
end
local cleaned = tonumber(ARGV[3]) and tonumber(ARGV[3]) + #removed
if #removed == 0 and (cleaned or 0) == 0 then return outcomes end
local max_events = redis.call('HMGET', base .. 'meta', 'opts.maxLenEvents')[1] or 10000
local denied = denial(base .. 'meta', 'DEL XADD' .. from_list .. from_set)
if denied then return denied end

-- A full Redis allows every write of a script that starts by deleting, even if the key does not exist.
redis.call('DEL', base .. 'meta:absent')
for _, job in ipairs(removed) do
  redis.call('DEL', unpack(job.redis_keys))
  if job.direction then
    redis.call('LREM', base .. job.from, job.direction, job.id)
  elseif job.from then
    redis.call('ZREM', base .. job.from, job.id)
  end
  for _, command in ipairs(job.strays) do redis.call(unpack(command)) end
  if job.key then redis.call('DEL', base .. 'de:' .. job.key, base .. 'dn:' .. job.key) end
  if not is_clean and job.state ~= 'gone' then
    redis.call('XADD', base .. 'events', 'MAXLEN', '~', max_events, '*', 'event', 'removed', 'jobId', job.id, 'prev', job.from or 'unknown')
  end
end
if cleaned then redis.call('XADD', base .. 'events', '*', 'event', 'cleaned', 'count', cleaned) end
return outcomes
