-- Removes the old jobs among the next entries of a list or sorted set. Keeps locked jobs and the next job of a repeatable job.
-- ARGV: name of the list or set, latest timestamp, entries to skip, entries to check, jobs to remove at most
-- Returns the numbers of checked, removed and kept jobs, and 1 if another call is needed.
local name, latest, offset, step, limit = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4]), tonumber(ARGV[5])
local is_list, is_finished = name == 'wait' or name == 'paused', name == 'completed' or name == 'failed'
local ids = is_list and redis.call('LRANGE', base .. name, -offset - step, -offset - 1)
  or redis.call('ZRANGE', base .. name, offset, offset + step - 1)

local checked, removed, kept, has_more = 0, 0, 0, #ids == step
for position = 1, #ids do
  -- The oldest entries of a list are on the right.
  local id = ids[is_list and #ids + 1 - position or position]
  if removed >= limit or (is_finished and tonumber(redis.call('ZSCORE', base .. name, id)) > latest) then
    has_more = false
    break
  end
  checked = position
  local job = redis.call('HMGET', base .. id, 'finishedOn', 'processedOn', 'timestamp')
  if (tonumber(job[1] or job[2] or job[3] or 0) or 0) <= latest and not exists(id .. ':lock') then
    if not is_finished and job[3] and not job[2] and string.sub(id, 1, 7) == 'repeat:' then
      kept = kept + 1
    else
      removed = removed + 1
      delete_job(id, not is_finished)
      -- Marking the entries first lets one pass over the list remove them all.
      if is_list then write('LSET', base .. name, -offset - position, '') else write('ZREM', base .. name, id) end
    end
  end
end
if is_list and removed > 0 then write('LREM', base .. name, -removed, '') end
return commit({checked, removed, kept, has_more and 1 or 0})
