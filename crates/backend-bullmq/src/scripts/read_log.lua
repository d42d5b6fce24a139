-- Reads log lines backward, and returns the size of a large line instead of its text. Read-only.
-- KEYS: log
-- ARGV: index of the newest line, index of the oldest line, maximum bytes to examine, maximum line size
local budget, value_max, lines = tonumber(ARGV[3]), tonumber(ARGV[4]), {}
for index = tonumber(ARGV[1]), tonumber(ARGV[2]), -1 do
  local line = redis.call('LRANGE', KEYS[1], index, index)[1]
  if not line then break end
  lines[#lines + 1] = #line <= value_max and line or #line
  budget = budget - #line
  if budget <= 0 then break end
end
return lines
