-- Returns the start of the error in a `failed` event. Read-only.
-- KEYS: events
-- ARGV: the entry's ID, maximum bytes
local entry = redis.call('XRANGE', KEYS[1], ARGV[1], ARGV[1])[1]
local fields = entry and entry[2] or {}
for i = 1, #fields, 2 do
  if fields[i] == 'failedReason' then
    return string.sub(fields[i + 1], 1, tonumber(ARGV[2]))
  end
end
return false
