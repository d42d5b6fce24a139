-- Reads a batch of small jobs as one JSON text, which costs far less than a command for each size and value.
-- KEYS: the prefix of the queue's keys
-- ARGV: the most bytes to return, the number of fields, the fields, then the job IDs
-- Returns for each job whether it has children, its score if it is delayed or prioritized, and its fields. Returns nothing if they are
-- too large.
local base, bytes_max, last_field = KEYS[1], tonumber(ARGV[1]), 2 + tonumber(ARGV[2])
local rows, bytes = {}, 0
for index = last_field + 1, #ARGV do
  local hash = base .. ARGV[index]
  for _, field in ipairs({'name', 'opts', 'data', 'failedReason'}) do bytes = bytes + redis.call('HSTRLEN', hash, field) end
  if bytes > bytes_max then return false end
  local values = redis.call('HMGET', hash, unpack(ARGV, 3, last_field))
  for place = 1, #values do values[place] = values[place] or cjson.null end
  local children = redis.call('EXISTS', hash .. ':dependencies', hash .. ':processed', hash .. ':failed', hash .. ':unsuccessful')
  local score = redis.call('ZSCORE', base .. 'delayed', ARGV[index]) or redis.call('ZSCORE', base .. 'prioritized', ARGV[index])
  table.insert(rows, {children > 0, score or cjson.null, values})
end
local text = cjson.encode(rows)
return #text <= bytes_max and text
