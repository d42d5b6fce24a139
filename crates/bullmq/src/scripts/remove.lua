-- Removes a job, and its deduplication key if the job owns it.
-- KEYS: hash, lock, dependencies, processed, failed, unsuccessful, logs, de:<key>, dn:<key>, events, meta, then five
--   sorted sets and three lists
-- ARGV: job ID, job version, list entries to search from each end
-- Returns: 1 removed, 0 changed since read, -1 in a flow or schedule, -2 locked, -3 too deep in a long list
local job = redis.call('HMGET', KEYS[1], 'timestamp', 'finishedOn', 'parentKey', 'rjk')
if redis.call('EXISTS', KEYS[1]) == 0 or (job[2] or job[1] or '0') ~= ARGV[2] then return 0 end
if redis.call('EXISTS', KEYS[2]) == 1 then return -2 end
if job[3] or job[4] or redis.call('EXISTS', KEYS[3], KEYS[4], KEYS[5], KEYS[6]) > 0 then return -1 end
local from
for i = 12, 16 do
  if not from and redis.call('ZREM', KEYS[i], ARGV[1]) == 1 then from = KEYS[i] end
end
local too_deep = false
for i = 17, 19 do
  if not from then
    local depth = tonumber(ARGV[3])
    if redis.call('LPOS', KEYS[i], ARGV[1], 'MAXLEN', depth) then
      redis.call('LREM', KEYS[i], 1, ARGV[1])
      from = KEYS[i]
    elseif redis.call('LPOS', KEYS[i], ARGV[1], 'RANK', -1, 'MAXLEN', depth) then
      redis.call('LREM', KEYS[i], -1, ARGV[1])
      from = KEYS[i]
    elseif redis.call('LLEN', KEYS[i]) > 2 * depth then
      too_deep = true
    end
  end
end
if not from and too_deep then return -3 end
if redis.call('GET', KEYS[8]) == ARGV[1] then redis.call('DEL', KEYS[8], KEYS[9]) end
redis.call('DEL', KEYS[1], KEYS[7])
redis.call('XADD', KEYS[10], 'MAXLEN', '~', redis.call('HMGET', KEYS[11], 'opts.maxLenEvents')[1] or 10000, '*',
  'event', 'removed', 'jobId', ARGV[1], 'prev', from and string.match(from, '[^:]+$') or 'unknown')
return 1
