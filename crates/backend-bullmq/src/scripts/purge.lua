-- The steps of draining or obliterating a BullMQ or Bull queue. They run only on the local server, so no permissions are checked.
-- KEYS: the prefix of the queue's keys
-- ARGV: the name of a function in `steps`, its mode, then its arguments
local base, mode, steps = KEYS[1], ARGV[2], {}

-- Returns a range of a list or sorted set. In a Bull queue, the name of one of BullMQ's sets can be a job ID.
local function members(name, first, last)
  local command = ({list = 'LRANGE', zset = 'ZRANGE'})[redis.call('TYPE', base .. name).ok]
  return command and redis.call(command, base .. name, first, last) or {}
end

-- Returns whether a job in another queue waits for this one, directly or through parents in this queue.
local function is_awaited_outside(hash)
  local seen = {}
  while not seen[hash] do
    seen[hash] = true
    local parent_key, parent = unpack(redis.pcall('HMGET', hash, 'parentKey', 'parent'))
    if not is_awaited(hash, parent_key) then return false end
    if not parent or cjson.decode(parent).queueKey ~= string.sub(base, 1, -2) then return true end
    hash = parent_key
  end
  return false
end

-- Bull's jobs do not name their schedule, so any schedule with the same next time counts.
local function continues_schedule(id, schedule)
  if schedule then return is_next_run(base .. 'repeat', id, schedule) end
  local at = string.match(id, '^repeat:.*:(%d+)$')
  return at and redis.call('ZCOUNT', base .. 'repeat', at, at) > 0
end

local function read_job(id)
  local hash = base .. id
  local fields = redis.pcall('HMGET', hash, 'deid', 'parentKey', 'rjk', 'timestamp', 'processedOn', 'finishedOn', 'priority', 'delay', 'gid')
  local job = {id = id, key = fields[1] and redis.pcall('GET', base .. 'de:' .. fields[1]) == id and fields[1]}
  local facts = job.key and redis.call('HGETALL', base .. 'dn:' .. job.key) or {}
  job.has_deferred_add = #facts > 0
  job.parent, job.schedule, job.group = fields[2], fields[3], fields[9]
  for index = 4, 8 do table.insert(facts, fields[index] or '') end
  local deferred_version = job.has_deferred_add and content_version(base .. 'dn:' .. job.key) or ''
  job.version = content_version(hash) .. deferred_version .. redis.sha1hex(table.concat(facts, ' '))
  if mode == 'drain' then
    job.is_needed = job.has_deferred_add or is_awaited(hash, fields[2]) or continues_schedule(id, fields[3])
  elseif mode == 'obliterate' then
    job.is_needed = fields[2] and is_awaited_outside(hash)
  end
  return job
end

local function has_children(hash)
  return redis.call('EXISTS', hash .. ':dependencies', hash .. ':processed', hash .. ':failed', hash .. ':unsuccessful') > 0
end

local function delete_job(job)
  local hash = base .. job.id
  if redis.call('EXISTS', hash) == 0 or is_job(hash, true) then redis.call('DEL', unpack(keys_of_job(hash))) end
  if redis.call('TYPE', hash .. ':lock').ok == 'string' then redis.call('DEL', hash .. ':lock') end
  if job.key then redis.call('DEL', base .. 'de:' .. job.key, base .. 'dn:' .. job.key) end
  -- Bull's indexes.
  redis.pcall('ZREM', base .. 'priority', job.id)
  local limited = redis.pcall('HMGET', base .. 'limiter:index', job.id)[1]
  if limited then
    redis.call('SREM', limited, job.id)
    redis.call('HDEL', base .. 'limiter:index', job.id)
  end
end

-- Takes a job out of the collection of its state. Returns whether it was there.
local function unlist(id, state)
  local function take(list) return redis.call('LREM', base .. list, 1, id) == 1 end
  if state == 'waiting' then return take('wait') or take('paused') end
  if state == 'active' then return take(state) end
  return redis.call('ZREM', base .. state, id) == 1
end

-- Arguments: a collection, and the first and last index. Returns the facts of a `ListedJob` for each job.
function steps.list()
  local rows = {}
  for index, id in ipairs(members(ARGV[3], ARGV[4], ARGV[5])) do
    local job = read_job(id)
    rows[index] = {id, job.version, job.key and 1 or 0, job.has_deferred_add and 1 or 0, job.is_needed and 1 or 0,
      job.parent and 1 or 0, job.schedule and 1 or 0, job.group and 1 or 0, has_children(base .. id) and 1 or 0}
  end
  return rows
end

-- Arguments: the ID, state and version of each job.
function steps.remove()
  local outcomes = {}
  for first = 3, #ARGV, 3 do
    local job = read_job(ARGV[first])
    local is_removed = job.version == ARGV[first + 2] and not job.is_needed and unlist(job.id, ARGV[first + 1])
    if is_removed then delete_job(job) end
    table.insert(outcomes, is_removed and 'applied' or 'stale')
  end
  return outcomes
end

-- Formats decoded JSON with sorted field names.
local function canonical(value)
  if type(value) ~= 'table' then return cjson.encode(value) end
  local fields = {}
  for name, field in pairs(value) do table.insert(fields, cjson.encode(name) .. canonical(field)) end
  table.sort(fields)
  return '{' .. table.concat(fields, ',') .. '}'
end

-- Identifies what a schedule's job has in common with its other runs. Returns an empty string if the job does not exist.
local function template_version(hash)
  local name, data, text = unpack(redis.pcall('HMGET', hash, 'name', 'data', 'opts'))
  local is_json, options = pcall(cjson.decode, text)
  if not is_json or type(options) ~= 'table' then return '' end
  options.limit = type(options['repeat']) == 'table' and options['repeat'].limit or nil
  -- Only a scheduler's first job omits this default. `tm` is a trace ID.
  if options.attempts == 0 then options.attempts = nil end
  for field in string.gmatch('repeat repeatJobKey jobId delay timestamp prevMillis tm', '%S+') do options[field] = nil end
  return redis.sha1hex(canonical({name or '', data or '', options}))
end

-- `names` has the schedule's ID, then the other names that the IDs of its jobs can contain. A 'scheduler' stores its template, whereas a
-- 'repeatable' job has it only in its next job. A repeatable job that has run looks like a scheduler without options, but an add
-- still changes only its next job. Returns false if the schedule does not exist.
local function schedule_version(names, kind)
  local next_at = redis.call('ZSCORE', base .. 'repeat', names[1])
  if not next_at then return false end
  local fields = {'name', 'pattern', 'every', 'tz', 'startDate', 'endDate', 'limit'}
  local template = ''
  if kind == 'scheduler' then
    table.insert(fields, 'data')
    table.insert(fields, 'opts')
  end
  if kind ~= 'scheduler' or redis.pcall('HEXISTS', base .. 'repeat:' .. names[1], 'opts') ~= 1 then
    for _, name in ipairs(names) do
      if template == '' then template = template_version(base .. table.concat({'repeat', name, next_at}, ':')) end
    end
  end
  return kind .. ' ' .. redis.sha1hex(canonical(redis.pcall('HMGET', base .. 'repeat:' .. names[1], unpack(fields)))) .. template
end

-- Arguments: the `names` of each schedule, as JSON.
function steps.schedule_versions()
  local versions = {}
  for index = 3, #ARGV do
    local names = cjson.decode(ARGV[index])
    local is_scheduler = redis.pcall('HEXISTS', base .. 'repeat:' .. names[1], 'ic') == 1
    versions[index - 2] = schedule_version(names, is_scheduler and 'scheduler' or 'repeatable')
  end
  return versions
end

-- The mode is the library. Arguments: a JSON object with the copy's version for each saved job, the schedule's version and ID, then the
-- other names that the IDs of its jobs can contain. Returns 'changed' unless exactly the saved jobs would be deleted.
function steps.schedule()
  local copies, next_runs = cjson.decode(ARGV[3]), {}
  local schedule = ARGV[5]
  -- The plan's kind counts, because a run can turn a repeatable job into a scheduler.
  local version = schedule_version({unpack(ARGV, 5)}, string.match(ARGV[4], '%a+'))
  -- The version lacks its template if an obliteration has already deleted the unchanged next job.
  if not version or not version_matches(ARGV[4], version) then return 'stale' end
  local next_at = redis.call('ZSCORE', base .. 'repeat', schedule)
  for index = 5, #ARGV do
    local id = table.concat({'repeat', ARGV[index], next_at}, ':')
    if redis.call('ZSCORE', base .. 'delayed', id) then
      if not copies[id] or not matches_copy(base, {id = id, copy = copies[id]}) then return 'changed' end
      next_runs[id] = true
    end
  end
  for id in pairs(copies) do
    if not next_runs[id] then return 'changed' end
  end
  redis.call('ZREM', base .. 'repeat', schedule)
  redis.call('DEL', base .. 'repeat:' .. schedule)
  for id in pairs(next_runs) do
    unlist(id, 'delayed')
    delete_job(read_job(id))
    if mode == 'bullmq' then redis.call('XADD', base .. 'events', '*', 'event', 'removed', 'jobId', id, 'prev', 'delayed') end
  end
  return 'applied'
end

-- Arguments: the Redis keys of the queue's remaining deduplication keys and deferred adds.
function steps.finish()
  local collections = 'active completed delayed failed paused prioritized repeat wait waiting-children '
  for name in string.gmatch(collections, '%S+') do
    if mode ~= 'erase' and members(name, 0, 0)[1] then return 'stale' end
    for _, id in ipairs(members(name, 0, -1)) do
      if name == 'repeat' then redis.call('DEL', base .. 'repeat:' .. id) else delete_job({id = id}) end
    end
  end
  local others = 'delay events id limiter limiter:index marker meta meta-paused pc priority stalled stalled-check'
  for name in string.gmatch(collections .. others, '%S+') do redis.call('DEL', base .. name) end
  for _, state in ipairs({'completed', 'failed'}) do
    local metrics = base .. 'metrics:' .. state
    if redis.call('TYPE', metrics).ok == 'hash' then redis.call('DEL', metrics, metrics .. ':data') end
  end
  for index = 3, #ARGV do redis.call('DEL', ARGV[index]) end
  return 'applied'
end

return steps[ARGV[1]]()
