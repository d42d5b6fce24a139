-- Shared by the scripts that add a job or change a planned one, for BullMQ and Bull.

-- Returns the job whose five arguments start at ARGV[first], as it was read. See `planned_args` in `change.rs`.
local function planned_job(first)
  local job = {id = ARGV[first], state = ARGV[first + 1], version = ARGV[first + 2], digest = ARGV[first + 4]}
  job.started, job.added = string.match(ARGV[first + 3], '(%S*) (%S*)')
  return job
end

-- Works like `planned_job`, for the seven arguments of `removal_args`.
local function planned_removal(first)
  local job = planned_job(first)
  job.copy, job.deferred_copy = ARGV[first + 5], ARGV[first + 6]
  return job
end

-- Returns whether a key holds a job, or a fragment that a library wrote after the job had been deleted. See also `job_hash.rs`.
local function is_job(hash, is_listed)
  local fields = redis.pcall('HMGET', hash, 'timestamp', 'name', 'opts')
  if fields.err then return false end
  if fields[1] and fields[2] and fields[3] then return true end
  if not is_listed and (fields[1] or fields[2]) and not fields[3] then return false end
  local known = 0
  for name in string.gmatch(JOB_FIELDS, '%S+') do known = known + redis.call('HEXISTS', hash, name) end
  return known > 0 and known == redis.call('HLEN', hash)
end

-- Returns a job's hash and those of its other keys that exist. A name is not enough: `mail:1:failed` can also be the failed jobs of the
-- queue `mail:1`, or the job `1:failed`.
local function keys_of_job(hash)
  local keys = {hash}
  if redis.call('EXISTS', hash .. ':logs', hash .. ':dependencies', hash .. ':processed', hash .. ':failed', hash .. ':unsuccessful') == 0 then
    return keys
  end
  for suffix, kind in pairs({logs = 'list', dependencies = 'set', processed = 'hash', failed = 'hash', unsuccessful = 'zset'}) do
    local key = hash .. ':' .. suffix
    if redis.call('TYPE', key).ok == kind and (kind ~= 'hash' or redis.call('HEXISTS', key, 'timestamp') == 0) then table.insert(keys, key) end
  end
  return keys
end

-- Hashes a planned job's content at most once.
local function has_content(hash, job, expected)
  if expected == '' then return true end
  job.content = job.content or content_version(hash)
  return version_matches(job.content, expected)
end

-- Returns whether a job is still as it was saved. `job.copy` has the version of its content, and its score if it was delayed.
local function matches_copy(base, job)
  local content, score = string.match(job.copy, '^(%x*) ?(.*)$')
  return has_content(base .. job.id, job, content)
    and (score == '' or tonumber(score) == tonumber(redis.call('ZSCORE', base .. 'delayed', job.id) or ''))
end

-- Returns whether removing a job would delete a deferred add that the plan lacks, or that is newer than its copy.
local function has_newer_deferred_add(base, job)
  local key = redis.call('HMGET', base .. job.id, 'deid')[1]
  if not key or redis.call('GET', base .. 'de:' .. key) ~= job.id then return false end
  local version, exists = content_version(base .. 'dn:' .. key)
  return exists and not version_matches(version, job.deferred_copy)
end

-- Returns whether a job's hash is still as it was read. The caller checks the job's state.
local function is_unchanged(hash, job)
  local exists = redis.call('EXISTS', hash) == 1
  if job.state == 'gone' or not exists then return job.state == 'gone' and not exists end
  local now = redis.call('HMGET', hash, 'timestamp', 'finishedOn', 'processedOn')
  -- A job that overwrites a finished one keeps its other times.
  if job.added ~= '' and tonumber(now[1] or '') ~= tonumber(job.added) then return false end
  return (now[2] or now[1] or '0') == job.version and (string.match(now[3] or '', '^%d+$') or '0') == job.started
    and has_content(hash, job, job.digest)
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

-- Caches whether a collection has this type. Most are empty, and in a Bull queue some of the names can be job IDs.
local types = {}
local function has_type(key, kind)
  types[key] = types[key] or redis.call('TYPE', key).ok
  return types[key] == kind
end

-- Returns whether a finished job's entry is left over, because its ID is also in another state. See also `superseded.rs`.
local function is_superseded(base, job, depth)
  local other_set = ({completed = 'failed', failed = 'completed'})[job.state]
  if not other_set then return false end
  local function score_in(set) return has_type(base .. set, 'zset') and redis.call('ZSCORE', base .. set, job.id) end
  -- The version of a finished job is the time of its last end.
  if score_in(other_set) and tonumber(score_in(job.state) or '') ~= tonumber(job.version) then return true end
  if score_in('delayed') or score_in('prioritized') or score_in('waiting-children') then return true end
  for _, name in ipairs({'active', 'wait', 'paused'}) do
    local function is_near_end(rank) return redis.call('LPOS', base .. name, job.id, 'RANK', rank, 'MAXLEN', depth) end
    if has_type(base .. name, 'list') and (is_near_end(1) or is_near_end(-1)) then return true end
  end
  return false
end

-- Returns the commands that clear an ID's other entries, which remain if a job's hash is evicted or deleted and the ID is added again.
-- `from` and `direction` are the results of `locate` for an entry that the caller clears itself. Active jobs are left to their workers.
local function find_stray_entries(base, id, depth, from, direction)
  local commands = {}
  for _, name in ipairs({'completed', 'failed', 'delayed', 'prioritized', 'waiting-children'}) do
    if name ~= from and has_type(base .. name, 'zset') and redis.call('ZSCORE', base .. name, id) then
      table.insert(commands, {'ZREM', base .. name, id})
    end
  end
  for _, name in ipairs({'wait', 'paused'}) do
    if has_type(base .. name, 'list') then
      local is_short = redis.call('LLEN', base .. name) <= 2 * depth
      for _, rank in ipairs(is_short and {-1} or {-1, 1}) do
        local count = #redis.call('LPOS', base .. name, id, 'RANK', rank, 'COUNT', 0, 'MAXLEN', is_short and 0 or depth)
        if name == from and (is_short or rank == direction) then count = count - 1 end
        if count > 0 then table.insert(commands, {'LREM', base .. name, rank * count, id}) end
      end
    end
  end
  return commands
end

-- Works like `find_stray_entries`, but finds none if one of its reads is denied, which must not block the change.
local function stray_entries(...)
  local is_allowed, commands = pcall(find_stray_entries, ...)
  return is_allowed and commands or {}
end

-- Clears the entries of a custom ID that has no job. A worker would otherwise receive the new job once for each of them.
local function clear_free_id(base, id)
  if id == '' or redis.call('EXISTS', base .. id) == 1 then return end
  for _, command in ipairs(stray_entries(base, id, 10000)) do redis.call(unpack(command)) end
end

-- Returns why a job cannot be removed, as far as both libraries agree. Otherwise returns nil and the results of `locate`.
-- `stray_depth` limits the search for an entry that the job is not expected to have.
local function removal_refusal(base, job, depth, stray_depth)
  if not is_unchanged(base .. job.id, job) or not matches_copy(base, job) then return 'stale' end
  if job.state ~= 'gone' and not is_job(base .. job.id, job.state ~= 'in-no-list') then return 'not-a-job' end
  if redis.call('EXISTS', base .. job.id .. ':lock') == 1 then return 'locked' end
  if is_superseded(base, job, stray_depth) then return 'superseded' end
  local from, direction = locate(base, job, depth)
  -- The caller has searched the whole list for a job that is in no list, and nothing can return such a job to one.
  if job.state == 'in-no-list' then return from and from ~= 'too-deep' and 'stale' or nil end
  if not from or from == 'too-deep' then return from or 'stale' end
  -- Producers keep deferring adds after the job's worker has died.
  if from == 'active' and has_newer_deferred_add(base, job) then return 'stale' end
  return nil, from, direction
end

