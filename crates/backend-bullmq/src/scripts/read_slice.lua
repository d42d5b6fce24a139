-- Reads part of a hash's field, which no command can do.
-- KEYS: the hash
-- ARGV: the field, the offset, the most bytes to return
-- Returns the size of the whole value, and the slice. Returns nothing if the field does not exist.
local value = redis.call('HMGET', KEYS[1], ARGV[1])[1]
return value and {#value, string.sub(value, ARGV[2] + 1, ARGV[2] + ARGV[3])}
