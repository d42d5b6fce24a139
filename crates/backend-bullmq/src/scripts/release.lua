-- Releases a deduplication key if it and its owner are unchanged.
-- KEYS: de:<key>, owner's hash, dn:<key>
-- ARGV: owner ID or "", owner's version, "1" to also delete the deferred add
-- Returns 1 if anything was deleted, otherwise 0.
local owner = redis.call('GET', KEYS[1]) or ''
-- The owner's ID may now be the name of a key of another type.
local job = redis.pcall('HMGET', KEYS[2], 'timestamp', 'finishedOn')
if owner ~= ARGV[1] or (job[2] or job[1] or '0') ~= ARGV[2] then return 0 end
local removed = redis.call('DEL', KEYS[1])
if ARGV[3] == '1' then removed = removed + redis.call('DEL', KEYS[3]) end
return removed > 0 and 1 or 0
