-- Takes a key from its owner, if both are as they were read.
-- KEYS key, hash of its owner, add that is kept
-- ARGV owner (empty: nobody), its mark, "1" to remove the kept add as well
local owner = redis.call('GET', KEYS[1]) or ''
local job = redis.call('HMGET', KEYS[2], 'timestamp', 'finishedOn')
if owner ~= ARGV[1] or (job[2] or job[1] or '0') ~= ARGV[2] then return 0 end
local removed = redis.call('DEL', KEYS[1])
if ARGV[3] == '1' then removed = removed + redis.call('DEL', KEYS[3]) end
return removed > 0 and 1 or 0
