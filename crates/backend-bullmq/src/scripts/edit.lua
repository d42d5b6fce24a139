-- Replaces a job's payload, like BullMQ's `updateData` and Bull's `update`.
-- KEYS: the job's hash, its lock
-- ARGV: job version, the payload that was read, the new payload
-- Returns 'applied', 'stale' or 'locked'.
local job = redis.call('HMGET', KEYS[1], 'timestamp', 'finishedOn', 'data')
if not job[1] or (job[2] or job[1]) ~= ARGV[1] or (job[3] or '') ~= ARGV[2] then return 'stale' end
if redis.call('EXISTS', KEYS[2]) == 1 then return 'locked' end
redis.call('HSET', KEYS[1], 'data', ARGV[3])
return 'applied'
