-- Runs read-only commands atomically, for servers that refuse MULTI.
-- KEYS: the keys that the commands read
-- ARGV: for each command, its number of words followed by the words
-- Returns the response to each command.
local responses, index = {}, 1
while index <= #ARGV do
  local last = index + tonumber(ARGV[index])
  responses[#responses + 1] = redis.pcall(unpack(ARGV, index + 1, last))
  index = last + 1
end
return responses
