-- Pauses or resumes a queue.
-- KEYS: meta, wait, paused, prioritized, delayed, marker, events, meta-paused
-- ARGV: "paused" or "resumed", "1" to pause by moving the waiting jobs to `paused`
-- Returns the number of jobs that are still to be moved by another call.
local has_waiting, has_paused = redis.call('EXISTS', KEYS[2]) == 1, redis.call('EXISTS', KEYS[3]) == 1

if ARGV[1] == 'paused' then
  -- Renaming over an existing `paused` list would delete its jobs.
  local moves_jobs = ARGV[2] == '1' and has_waiting and not has_paused
  local denied = denial(KEYS[1], 'DEL HSET XADD' .. (moves_jobs and ' RENAME' or ''))
  if denied then return denied end
  -- A full Redis allows every write of a script that starts by deleting.
  redis.call('DEL', KEYS[6])
  redis.call('HSET', KEYS[1], 'paused', 1)
  if moves_jobs then redis.call('RENAME', KEYS[2], KEYS[3]) end
  redis.call('XADD', KEYS[7], '*', 'event', 'paused')
  return 0
end

local is_ready = has_waiting or has_paused or redis.call('EXISTS', KEYS[4]) == 1
local next_score = redis.call('ZRANGE', KEYS[5], 0, 0, 'WITHSCORES')[2]
local older_jobs = has_waiting and redis.call('LRANGE', KEYS[3], 0, 999) or {}
local remaining = has_waiting and redis.call('LLEN', KEYS[3]) - #older_jobs or 0
-- Bull has its own flag, and keeps adding to `paused` while that is set.
local has_bull_flag = redis.call('EXISTS', KEYS[8]) == 1
local denied = denial(KEYS[1], 'HDEL ZADD XADD' .. (has_bull_flag and ' DEL' or '')
  .. (#older_jobs > 0 and ' RPUSH LTRIM' or has_paused and ' RENAME' or ''))
if denied then return denied end
redis.call('HDEL', KEYS[1], 'paused')
if has_bull_flag then redis.call('DEL', KEYS[8]) end
if #older_jobs > 0 then
  redis.call('RPUSH', KEYS[2], unpack(older_jobs))
  redis.call('LTRIM', KEYS[3], #older_jobs, -1)
elseif has_paused then
  redis.call('RENAME', KEYS[3], KEYS[2])
end
if is_ready then
  redis.call('ZADD', KEYS[6], 0, '0')
elseif next_score then
  redis.call('ZADD', KEYS[6], tonumber(next_score) / 4096, '1')
end
if remaining == 0 then redis.call('XADD', KEYS[7], '*', 'event', 'resumed') end
return remaining
