-- Removes the old jobs among the next entries of a list or sorted set. Keeps jobs that a flow, a schedule or a group needs.
-- KEYS: the list or set, events, meta, repeat
-- ARGV: prefix of the queue's keys, name of the list or set, latest timestamp, entries to skip, entries to check, limit,
--   jobs removed by earlier calls, "1" to write the `cleaned` event at the end
-- Returns the numbers of checked, removed and kept jobs, and 1 if another call is needed.
local base, name, latest = ARGV[1], ARGV[2], tonumber(ARGV[3])
local offset, step, limit, removed_before = tonumber(ARGV[4]), tonumber(ARGV[5]), tonumber(ARGV[6]), tonumber(ARGV[7])
local is_list, is_finished = name == 'wait' or name == 'paused', name == 'completed' or name == 'failed'

-- Each entry is an ID and its timestamp, if the set's score is one. The oldest come first.
local entries = {}
if is_list then
  local ids = redis.call('LRANGE', KEYS[1], -offset - step, -offset - 1)
  for i = #ids, 1, -1 do table.insert(entries, {ids[i]}) end
else
  local found = redis.call('ZRANGE', KEYS[1], offset, offset + step - 1, 'WITHSCORES')
  for i = 1, #found, 2 do table.insert(entries, {found[i], is_finished and tonumber(found[i + 1])}) end
end

local selected, checked, kept, has_more = {}, 0, 0, #entries == step
for _, entry in ipairs(entries) do
  local id, finished_at = entry[1], entry[2]
  if removed_before + #selected >= limit or (finished_at and finished_at > latest) then
    has_more = false
    break
  end
  checked = checked + 1
  local job = redis.call('HMGET', base .. id, 'processedOn', 'timestamp', 'parentKey', 'rjk', 'gid', 'deid')
  local timestamp = finished_at or tonumber(name ~= 'prioritized' and job[1] or job[2] or '0') or 0
  -- BullMQ 4 announces delayed jobs with a marker in the list.
  if timestamp <= latest and string.sub(id, 1, 2) ~= '0:' then
    if is_awaited(base .. id, job[3]) or (not is_finished and (job[5] or is_next_run(KEYS[4], id, job[4]))) then
      kept = kept + 1
    else
      local key = job[6] and redis.call('GET', base .. 'de:' .. job[6]) == id and job[6]
      table.insert(selected, {id = id, key = key, index = -offset - checked})
    end
  end
end

local denied = denial(KEYS[3], 'DEL XADD ' .. (is_list and 'LSET LREM' or 'ZREM'))
if denied then return denied end
-- A full Redis allows every write of a script that starts by deleting, even if the key does not exist.
redis.call('DEL', KEYS[3] .. ':absent')
for _, job in ipairs(selected) do
  local hash = base .. job.id
  redis.call('DEL', hash, hash .. ':logs', hash .. ':dependencies', hash .. ':processed', hash .. ':failed', hash .. ':unsuccessful')
  if job.key then redis.call('DEL', base .. 'de:' .. job.key, base .. 'dn:' .. job.key) end
  -- Marking the entries first lets one pass over the list remove them all.
  if is_list then redis.call('LSET', KEYS[1], job.index, '') else redis.call('ZREM', KEYS[1], job.id) end
end
if is_list and #selected > 0 then redis.call('LREM', KEYS[1], -#selected, '') end
if not has_more and ARGV[8] == '1' then
  redis.call('XADD', KEYS[2], '*', 'event', 'cleaned', 'count', removed_before + #selected)
end
return {checked, #selected, kept, has_more and 1 or 0}
