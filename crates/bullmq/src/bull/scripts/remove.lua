-- Removes a job that is still in the state in which it was read.
-- ARGV: job ID, job version, job state, list entries to search from each end
-- Returns "applied", "stale", "locked" or "too-deep".
local id, depth, state = ARGV[1], tonumber(ARGV[4]), nil
if version(id) ~= ARGV[2] then return 'stale' end
if exists(id .. ':lock') then return 'locked' end
for _, set in ipairs({'completed', 'failed', 'delayed'}) do
  if redis.call('ZSCORE', base .. set, id) then
    state = state or set
    write('ZREM', base .. set, id)
  end
end
local too_deep = false
for _, name in ipairs(state and {} or {'active', 'wait', 'paused'}) do
  local list, direction = base .. name, nil
  if redis.call('LPOS', list, id, 'MAXLEN', depth) then
    direction = 1
  elseif redis.call('LPOS', list, id, 'RANK', -1, 'MAXLEN', depth) then
    direction = -1
  elseif redis.call('LLEN', list) > 2 * depth then
    too_deep = true
  end
  if direction then
    state = state or (name == 'active' and 'active' or 'waiting')
    write('LREM', list, direction, id)
  end
end
if not state and too_deep then return 'too-deep' end
-- An ID can be listed although its record is gone.
if not exists(id) then state = state and 'gone' else state = state or 'in-no-list' end
if state ~= ARGV[3] then return 'stale' end
delete_job(id, true)
return commit('applied')
