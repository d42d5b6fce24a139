-- Shared by the scripts that change a planned job, for BullMQ and Bull.

-- Returns the job whose five arguments start at ARGV[first], as it was read. See `planned_args` in `change.rs`.
local function planned_job(first)
  return {id = ARGV[first], state = ARGV[first + 1], version = ARGV[first + 2], started = ARGV[first + 3], digest = ARGV[first + 4]}
end

-- Returns whether a job's hash is still as it was read. The caller checks the job's state.
local function is_unchanged(hash, job)
  local exists = redis.call('EXISTS', hash) == 1
  if job.state == 'gone' or not exists then return job.state == 'gone' and not exists end
  local now = redis.call('HMGET', hash, 'timestamp', 'finishedOn', 'processedOn')
  return (now[2] or now[1] or '0') == job.version and (string.match(now[3] or '', '^%d+$') or '0') == job.started
    and (job.digest == '' or redis.sha1hex(redis.call('HMGET', hash, 'data')[1] or '') == job.digest)
end

-- Looks for a job in the collections of its state, or in all of them if it had none. Returns the name of the one that has the job, and
-- for a list the direction for LREM. If the job may be deeper in a list than `depth` entries from either end, returns 'too-deep'.
local function locate(base, job, depth)
  local names = {job.state}
  if job.state == 'waiting' then
    names = {'wait', 'paused'}
  elseif job.state == 'gone' or job.state == 'in-no-list' then
    names = {'completed', 'waiting-children', 'delayed', 'failed', 'prioritized', 'wait', 'paused', 'active'}
  end
  local missing
  for _, name in ipairs(names) do
    if name ~= 'wait' and name ~= 'paused' and name ~= 'active' then
      if redis.call('ZSCORE', base .. name, job.id) then return name end
    -- Workers take jobs from the right end, so that is where listed jobs usually are.
    elseif redis.call('LPOS', base .. name, job.id, 'RANK', -1, 'MAXLEN', depth) then
      return name, -1
    elseif redis.call('LPOS', base .. name, job.id, 'MAXLEN', depth) then
      return name, 1
    elseif redis.call('LLEN', base .. name) > 2 * depth then
      missing = 'too-deep'
    end
  end
  return missing
end

-- Returns why a job cannot be removed, as far as both libraries agree. Otherwise returns nil and the results of `locate`.
local function removal_refusal(base, job, depth)
  if not is_unchanged(base .. job.id, job) then return 'stale' end
  if redis.call('EXISTS', base .. job.id .. ':lock') == 1 then return 'locked' end
  local from, direction = locate(base, job, depth)
  -- The caller has searched the whole list for a job that is in no list, and nothing can return such a job to one.
  if job.state == 'in-no-list' then return from and from ~= 'too-deep' and 'stale' or nil end
  if not from or from == 'too-deep' then return from or 'stale' end
  return nil, from, direction
end

