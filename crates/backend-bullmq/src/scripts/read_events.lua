-- Reads stream entries one at a time, and returns only the short fields that describe adds and runs. Read-only.
-- KEYS: events, id
-- ARGV: XRANGE or XREVRANGE, first ID, last ID, maximum entries, maximum bytes to examine, maximum value size,
--   and optionally "strict" to leave out the entry that exceeds the maximum bytes
-- Returns the entries, the queue's ID counter, and 1 if there are no more entries.
local included = {event = true, jobId = true, name = true, deduplicationId = true, deduplicatedJobId = true, debounceId = true, delay = true,
  failedReason = true}
local from, budget, value_max = ARGV[2], tonumber(ARGV[5]), tonumber(ARGV[6])
local entries, at_end = {}, 0
for index = 1, tonumber(ARGV[4]) do
  local entry = redis.call(ARGV[1], KEYS[1], from, ARGV[3], 'COUNT', '1')[1]
  if not entry then
    at_end = 1
    break
  end
  local fields, selected = entry[2], {}
  for i = 1, #fields, 2 do
    local name, value = fields[i], fields[i + 1]
    budget = budget - #value
    if name == 'failedReason' and #value > 160 then
      -- Drops the last character if it is not ASCII, because it may be incomplete.
      value = string.gsub(string.sub(value, 1, 160), '[\192-\255][\128-\191]*$', '')
    end
    if included[name] and #value <= value_max then
      selected[#selected + 1] = name
      selected[#selected + 1] = value
    end
  end
  if budget < 0 and ARGV[7] then break end
  entries[index] = {entry[1], selected}
  if budget <= 0 then break end
  -- Exclusive ranges need Redis 6.2.
  local ms, sequence = string.match(entry[1], '(%d+)-(%d+)')
  if ARGV[1] == 'XRANGE' then
    from = ms .. '-' .. (sequence + 1)
  elseif sequence == '0' then
    from = string.format('%.0f', ms - 1)
  else
    from = ms .. '-' .. (sequence - 1)
  end
end
return {entries, redis.call('GET', KEYS[2]), at_end}
