-- Removes a job, and its deduplication key if the job owns it. If the job's hash is gone, removes its ID from the queue.
-- KEYS: hash, lock, dependencies, processed, failed, unsuccessful, logs, de:<key>, dn:<key>, events, meta, then five
--   sorted sets and three lists, then repeat
-- ARGV: job ID, job version, job state, list entries to search from each end
-- Returns 'applied', 'stale' or the name of a refusal.
local id, state, depth = ARGV[1], ARGV[3], tonumber(ARGV[4])
local job = redis.call('HMGET', KEYS[1], 'timestamp', 'finishedOn', 'parentKey', 'rjk', 'gid')
local exists = redis.call('EXISTS', KEYS[1]) == 1
if exists == (state == 'gone') or (exists and (job[2] or job[1] or '0') ~= ARGV[2]) then return 'stale' end
if redis.call('EXISTS', KEYS[2]) == 1 then return 'locked' end
if is_awaited(KEYS[1], job[3]) then return 'awaited' end
if exists and not job[2] and state ~= 'in-no-list' then
  if redis.call('EXISTS', KEYS[3], KEYS[4], KEYS[5], KEYS[6]) > 0 then return 'owns-children' end
  if is_next_run(KEYS[20], id, job[4]) then return 'next-run' end
  if job[5] then return 'in-group' end
end
local from, direction, too_deep
for i = 12, 16 do
  if not from and redis.call('ZSCORE', KEYS[i], id) then from = KEYS[i] end
end
for i = 17, 19 do
  if not from then
    -- Workers take jobs from the right end, so that is where listed jobs usually are.
    if redis.call('LPOS', KEYS[i], id, 'RANK', -1, 'MAXLEN', depth) then
      from, direction = KEYS[i], -1
    elseif redis.call('LPOS', KEYS[i], id, 'MAXLEN', depth) then
      from, direction = KEYS[i], 1
    elseif redis.call('LLEN', KEYS[i]) > 2 * depth then
      too_deep = true
    end
  end
end
-- The caller has searched the whole list for a job that is in no list, and nothing can return such a job to one.
if not from and too_deep and state ~= 'in-no-list' then return 'too-deep' end
if not from and not exists then return 'stale' end
local owns_key = redis.call('GET', KEYS[8]) == id
local max_events = redis.call('HMGET', KEYS[11], 'opts.maxLenEvents')[1] or 10000
local denied = denial(KEYS[11], 'DEL XADD ' .. (direction and 'LREM' or 'ZREM'))
if denied then return denied end

-- A full Redis allows every write of a script that starts by deleting.
redis.call('DEL', KEYS[1], KEYS[3], KEYS[4], KEYS[5], KEYS[6], KEYS[7])
if direction then
  redis.call('LREM', from, direction, id)
elseif from then
  redis.call('ZREM', from, id)
end
if owns_key then redis.call('DEL', KEYS[8], KEYS[9]) end
if exists then
  redis.call('XADD', KEYS[10], 'MAXLEN', '~', max_events, '*',
    'event', 'removed', 'jobId', id, 'prev', from and string.match(from, '[^:]+$') or 'unknown')
end
return 'applied'
