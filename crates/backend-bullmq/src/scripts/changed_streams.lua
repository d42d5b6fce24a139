-- Finds the streams that have new entries, without returning any entry. Read-only.
-- KEYS: the streams
-- ARGV: for each stream, the ID after which an entry is new
-- Returns the names of the streams, or 0 if XREAD failed.
local words = {'XREAD', 'COUNT', '1', 'STREAMS', unpack(KEYS)}
for _, id in ipairs(ARGV) do words[#words + 1] = id end
local streams = redis.pcall(unpack(words)) or {}
if streams.err then return 0 end
local names = {}
for index, stream in ipairs(streams) do names[index] = {stream[1]} end
return names
