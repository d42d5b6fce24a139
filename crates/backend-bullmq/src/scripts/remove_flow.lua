-- Removes all jobs of a flow with their deduplication keys, or none of them. The root's `job.remove()` has the same result.
-- KEYS: the prefix of the root's queue. BullMQ requires all queues of a flow to be in one cluster slot.
-- ARGV: list entries to search from each end, then the prefix and the planned job for each job, parents first
-- Returns 'applied', 'stale' or the name of a refusal.
local depth, jobs, planned = tonumber(ARGV[1]), {}, {}
for first = 2, #ARGV, 8 do
  local job = planned_removal(first + 1)
  job.base, job.hash = ARGV[first], ARGV[first] .. job.id
  table.insert(jobs, job)
  planned[job.hash] = true
end

local stray_depth = math.ceil(depth / #jobs)
for _, job in ipairs(jobs) do
  local refusal
  refusal, job.from, job.direction = removal_refusal(job.base, job, depth, stray_depth)
  if refusal then return refusal end
  local fields = redis.call('HMGET', job.hash, 'parentKey', 'deid')
  if fields[1] and not planned[fields[1]] and redis.call('EXISTS', fields[1]) == 1 and is_awaited(job.hash, fields[1]) then return 'stale' end
  job.redis_keys = keys_of_job(job.hash)
  job.strays = stray_entries(job.base, job.id, stray_depth, job.from, job.direction)
  job.key = fields[2] and redis.call('GET', job.base .. 'de:' .. fields[2]) == job.id and fields[2]
  -- A child that was added after the preview is among these, unless it has already finished.
  if redis.call('SCARD', job.hash .. ':dependencies') > 2 * #jobs + 1000 then return 'stale' end
  for _, child in ipairs(redis.call('SMEMBERS', job.hash .. ':dependencies')) do
    if not planned[child] and redis.pcall('HMGET', child, 'parentKey')[1] == job.hash then return 'stale' end
  end
end
local allowed = {}
for _, job in ipairs(jobs) do
  local denied = not allowed[job.base] and denial(job.base .. 'meta', 'DEL XADD LREM ZREM')
  if denied then return denied end
  allowed[job.base] = true
end

for index = #jobs, 1, -1 do
  local job = jobs[index]
  local base = job.base
  redis.call('DEL', unpack(job.redis_keys))
  if job.direction then
    redis.call('LREM', base .. job.from, job.direction, job.id)
  elseif job.from then
    redis.call('ZREM', base .. job.from, job.id)
  end
  for _, command in ipairs(job.strays) do redis.call(unpack(command)) end
  if job.key then redis.call('DEL', base .. 'de:' .. job.key, base .. 'dn:' .. job.key) end
  local max_events = redis.call('HMGET', base .. 'meta', 'opts.maxLenEvents')[1] or 10000
  redis.call('XADD', base .. 'events', 'MAXLEN', '~', max_events, '*', 'event', 'removed', 'jobId', job.id, 'prev', job.from or 'unknown')
end
return 'applied'
