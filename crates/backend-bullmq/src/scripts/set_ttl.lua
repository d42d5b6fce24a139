-- Changes the TTL of a deduplication key if its owner is unchanged.
-- KEYS: de:<key>, owner's hash
-- ARGV: owner ID, owner's version, TTL in milliseconds or "0" for none
local job = redis.pcall('HMGET', KEYS[2], 'timestamp', 'finishedOn')
if redis.call('GET', KEYS[1]) ~= ARGV[1] or (job[2] or job[1] or '0') ~= ARGV[2] then return 'stale' end
if ARGV[3] == '0' then redis.call('PERSIST', KEYS[1]) else redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 'applied'
