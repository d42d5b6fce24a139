-- Restores a released key to its owner, unless the key would be stuck.
-- KEYS: de:<key>, owner's hash
-- ARGV: owner ID, owner's version, remaining TTL in milliseconds or "0" for none
-- Returns 1 if the key was restored, otherwise 0.
local job = redis.call('HMGET', KEYS[2], 'timestamp', 'finishedOn')
if (job[2] or job[1] or '0') ~= ARGV[2] then return 0 end
if ARGV[3] == '0' and (job[2] or not job[1]) then return 0 end
local is_set
if ARGV[3] == '0' then
  is_set = redis.call('SET', KEYS[1], ARGV[1], 'NX')
else
  is_set = redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[3])
end
return is_set and 1 or 0
