-- Removes jobs that are still as they were read.
-- ARGV: as for BullMQ's `remove.lua`
-- Returns "applied", "stale", "superseded", "locked" or "too-deep" for each job.
local outcomes = {}
local stray_depth = tonumber(ARGV[4])
for first = 5, #ARGV, 7 do
  local job = planned_removal(first)
  local refusal, from, direction = removal_refusal(base, job, tonumber(ARGV[2]), stray_depth)
  table.insert(outcomes, refusal or 'applied')
  if direction then write('LREM', base .. from, direction, job.id) elseif from then write('ZREM', base .. from, job.id) end
  if not refusal then
    for _, command in ipairs(stray_entries(base, job.id, stray_depth, from, direction)) do write(unpack(command)) end
    -- Bull's `clean` leaves the key of a finished job until it expires.
    delete_job(job.id, ARGV[1] == 'remove' or (from ~= 'completed' and from ~= 'failed'))
  end
end
return commit(outcomes)
