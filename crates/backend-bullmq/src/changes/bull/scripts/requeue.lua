-- Moves an active job back to waiting as Bull's check for stalled jobs does, but without counting a stall.
-- ARGV: as for BullMQ's `requeue.lua`
-- Returns "applied", "stale" or "too-deep".
local job = planned_job(1)
if not is_unchanged(base .. job.id, job) then return 'stale' end
local from, direction = locate(base, job, tonumber(ARGV[6]))
if from ~= 'active' then return from or 'stale' end
write('DEL', base .. job.id .. ':lock')
write('SREM', base .. 'stalled', job.id)
write('LREM', base .. 'active', direction, job.id)
enqueue(job.id, 0, 'RPUSH')
return commit('applied')
