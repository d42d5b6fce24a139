-- Adds a job, applying deduplication.
-- KEYS: ID counter, de:<key>, dn:<key>, meta, wait, paused, active, delayed, prioritized, pc, marker, events, then the
--   owner's hash, logs, dependencies, processed, failed, unsuccessful
-- ARGV: custom ID or "", name, data, options, now, delay, priority, push command, key or "", TTL or 0, extend, replace,
--   keepLastIfActive, reschedule ("1" or "0"), expected owner or "", "1" if a key whose owner is gone is free, "1" to
--   also emit `debounced`, prefix of the queue's job hashes. A flow's job also has its parent's hash or "", its `parent`
--   field, and "1" if it has children. "wait" in that place puts a job in the list despite its priority. An optional last
--   argument has the versions of all the work that the add may delete
-- Brokers, including released ones, recognize this script by the positions of its arguments and by its push command.
-- Returns the decision and the job ID. The decision is "again", which a broker does not log, if the key's owner has changed.
-- It is followed by "stale" if the add would delete other work.
local id, now, delay, priority, ttl = ARGV[1], tonumber(ARGV[5]), tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[10])
local extend, replace, keep_last, reschedule = ARGV[11] == '1', ARGV[12] == '1', ARGV[13] == '1', ARGV[14] == '1'
local owner, decision = ARGV[15], 'created'
local is_prioritized = priority > 0 and ARGV[21] ~= 'wait'
local meta = redis.call('HMGET', KEYS[4], 'paused', 'concurrency', 'opts.maxLenEvents', 'version')
local list = ready_list(KEYS[5], KEYS[6], meta[1], meta[4])

local function emit(...)
  redis.call('XADD', KEYS[12], 'MAXLEN', '~', meta[3] or 10000, '*', 'event', ...)
end

-- `other` is the replaced job or the duplicate.
local function emit_deduplicated(job, other)
  if ARGV[17] == '1' then emit('debounced', 'jobId', job, 'debounceId', ARGV[9]) end
  emit('deduplicated', 'jobId', job, 'deduplicationId', ARGV[9], 'deduplicatedJobId', other)
end

local function set_owner(job)
  if ttl > 0 and not keep_last then redis.call('SET', KEYS[2], job, 'PX', ttl) else redis.call('SET', KEYS[2], job) end
end

local function delay_job(job, timestamp)
  local first, last = timestamp * 4096, timestamp * 4096 + 4095
  local newest = redis.call('ZREVRANGEBYSCORE', KEYS[8], last, first, 'WITHSCORES', 'LIMIT', 0, 1)[2]
  redis.call('ZADD', KEYS[8], newest and math.min(tonumber(newest) + 1, last) or first, job)
  emit('delayed', 'jobId', job, 'delay', timestamp)
  redis.call('ZADD', KEYS[11], tonumber(redis.call('ZRANGE', KEYS[8], 0, 0, 'WITHSCORES')[2]) / 4096, '1')
end

-- Decides whether an add whose key is held replaces the owner, frees the key or is deferred. Changes nothing.
local function choose_action()
  if replace and redis.call('ZSCORE', KEYS[8], owner) then return 'replace' end
  if ARGV[16] == '1' and redis.call('PTTL', KEYS[2]) == -1 and redis.call('EXISTS', KEYS[13]) == 0 then return 'free' end
  if keep_last and redis.call('LPOS', KEYS[7], owner) then return 'defer' end
  return nil
end

local function may_delete(hash)
  local version = work_version(hash)
  return not version or string.find(ARGV[22], version, 1, true)
end

local function is_allowed(action)
  if not action or not ARGV[22] then return true end
  if action == 'replace' then return may_delete(KEYS[13]) and (ARGV[16] ~= '1' or may_delete(KEYS[3])) end
  return may_delete(KEYS[3])
end

-- Handles an add whose key is held. Returns the decision, or nil if a job is to be created.
local function deduplicate(action)
  if action == 'replace' then
    redis.call('ZREM', KEYS[8], owner)
    redis.call('DEL', KEYS[13], KEYS[14], KEYS[15], KEYS[16], KEYS[17], KEYS[18])
    redis.call('XADD', KEYS[12], '*', 'event', 'removed', 'jobId', owner, 'prev', 'delayed')
    emit_deduplicated(id, owner)
    if ARGV[16] == '1' then redis.call('DEL', KEYS[3]) end
    if ttl > 0 and not keep_last and not extend then redis.call('SET', KEYS[2], id, 'KEEPTTL') else set_owner(id) end
    decision = 'replaced'
    return nil
  end
  if action == 'free' then
    redis.call('DEL', KEYS[3])
    set_owner(id)
    return nil
  end
  if action == 'defer' then
    local had_deferred = redis.call('DEL', KEYS[3])
    redis.call('HSET', KEYS[3], 'name', ARGV[2], 'data', ARGV[3], 'opts', ARGV[4], 'jid', id)
    redis.call('PERSIST', KEYS[2])
    emit_deduplicated(owner, id)
    return had_deferred == 1 and 'next.updated' or 'next.held'
  end
  if replace then return 'existing.key' end
  if ttl > 0 and extend then set_owner(owner) end
  emit_deduplicated(owner, id)
  if reschedule and redis.call('ZSCORE', KEYS[8], owner) then
    redis.call('HSET', KEYS[13], 'delay', delay)
    delay_job(owner, now + delay)
  end
  return ttl > 0 and extend and not keep_last and 'extended' or 'existing.key'
end

if ARGV[9] ~= '' and (redis.call('GET', KEYS[2]) or '') ~= owner then return {'again', ''} end
local commands = 'INCR HSET XADD ZADD ' .. (delay > 0 and 'ZREVRANGEBYSCORE ZRANGE' or is_prioritized and '' or ARGV[8])
  .. (meta[2] and ' LLEN' or '') .. (ARGV[9] ~= '' and ' SET' or '')
if owner ~= '' then
  commands = commands .. ' DEL PTTL' .. (replace and ' ZREM ZSCORE' or '') .. (keep_last and ' LPOS PERSIST' or '')
    .. (reschedule and ' ZSCORE ZREVRANGEBYSCORE ZRANGE' or '')
end
local denied = denial(KEYS[4], commands)
if denied then return denied end
local action = owner ~= '' and choose_action()
-- An add whose custom ID is taken deletes nothing.
if not is_allowed(action) and (id == '' or redis.call('EXISTS', ARGV[18] .. id) == 0) then return {'again', 'stale'} end
-- Every add takes a number in the same script that writes its events, so that the events are in the order of their numbers.
local number = redis.call('INCR', KEYS[1])
if not meta[3] then redis.call('HSET', KEYS[4], 'opts.maxLenEvents', 10000) end
clear_free_id(ARGV[18], id)
if id == '' then id = string.format('%d', number) end
local hash = ARGV[18] .. id
if redis.call('EXISTS', hash) == 1 then
  emit('duplicated', 'jobId', id)
  return {'existing.job_id', id}
end
if ARGV[9] ~= '' then
  if owner == '' then
    set_owner(id)
  else
    local duplicate_decision = deduplicate(action)
    if duplicate_decision then return {duplicate_decision, owner} end
  end
end
redis.call('HSET', hash, 'name', ARGV[2], 'data', ARGV[3], 'opts', ARGV[4], 'timestamp', ARGV[5], 'delay', ARGV[6], 'priority', ARGV[7])
if ARGV[9] ~= '' then redis.call('HSET', hash, 'deid', ARGV[9]) end
redis.call('XADD', KEYS[12], '*', 'event', 'added', 'jobId', id, 'name', ARGV[2])
if (ARGV[19] or '') ~= '' then
  redis.call('HSET', hash, 'parentKey', ARGV[19], 'parent', ARGV[20])
  redis.call('SADD', ARGV[19] .. ':dependencies', hash)
end
if ARGV[21] == '1' then
  redis.call('ZADD', ARGV[18] .. 'waiting-children', now, id)
  emit('waiting-children', 'jobId', id)
  return {decision, id}
end
if delay > 0 then
  delay_job(id, now + delay)
  return {decision, id}
end
if is_prioritized then
  redis.call('ZADD', KEYS[9], priority * 2 ^ 32 + redis.call('INCR', KEYS[10]) % 2 ^ 32, id)
else
  redis.call(ARGV[8], list, id)
end
if not meta[1] and not (meta[2] and redis.call('LLEN', KEYS[7]) >= tonumber(meta[2])) then
  redis.call('ZADD', KEYS[11], 0, '0')
end
emit('waiting', 'jobId', id)
return {decision, id}
