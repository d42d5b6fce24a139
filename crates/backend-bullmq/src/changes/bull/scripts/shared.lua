-- Shared by all scripts that change a Bull queue.
-- KEYS[1] is the queue's base with its colon. It routes the script to the queue's cluster slot, and prefixes every key.
--
-- Redis does not roll a script back, so a script first reads and plans its writes, and `commit` runs them.
local base, writes, messages = KEYS[1], {}, {}

local function write(...) writes[#writes + 1] = {...} end

local function publish(channel, message) messages[#messages + 1] = {base .. channel, message} end

-- Runs the planned writes and returns `result`. Returns an error instead if this user may not run all of them.
local function commit(result)
  if not redis.acl_check_cmd then
    -- Redis 6 needs a key to probe with. An add starts by incrementing the counter, which creates one and only skips a number.
    if writes[1] and writes[1][1] == 'INCR' then redis.call(unpack(table.remove(writes, 1))) end
    local names = {}
    for _, command in ipairs(writes) do
      if not names[command[1]] then names[command[1]], names[#names + 1] = true, command[1] end
    end
    local denied = denial(base .. 'id', table.concat(names, ' '))
    if denied then return denied end
  end
  for _, command in ipairs(writes) do
    if redis.acl_check_cmd and not redis.acl_check_cmd(unpack(command)) then
      return redis.error_reply("NOPERM this user has no permissions to run the '" .. string.lower(command[1]) .. "' command")
    end
  end
  for _, command in ipairs(writes) do redis.call(unpack(command)) end
  -- Workers find the job without these events, so a user without channel permissions can still make changes.
  for _, message in ipairs(messages) do redis.pcall('PUBLISH', unpack(message)) end
  return result
end

local function exists(name) return redis.call('EXISTS', base .. name) == 1 end

-- Plans to make a job ready. Workers take from the right end of the list, where the prioritized jobs are kept in order.
local function enqueue(id, priority, push)
  local list = base .. (exists('meta-paused') and 'paused' or 'wait')
  local length = redis.call('LLEN', list)
  if tonumber(priority) == 0 then
    write(push, list, id)
  else
    local ahead = redis.call('ZCOUNT', base .. 'priority', 0, priority)
    local previous = tonumber(redis.call('ZSCORE', base .. 'priority', id))
    if previous and previous >= 0 and previous <= tonumber(priority) then ahead = ahead - 1 end
    -- Bull puts a job with a negative priority first.
    if tonumber(priority) < 0 then ahead = -1 end
    local neighbor = redis.call('LINDEX', list, length - ahead)
    write('ZADD', base .. 'priority', priority, id)
    if neighbor then write('LINSERT', list, 'BEFORE', neighbor, id) else write('RPUSH', list, id) end
  end
  publish('waiting@onceover', id)
end

-- Plans to delete a job that is no longer in a list or set.
local function delete_job(id, with_key)
  local key = with_key and redis.call('HMGET', base .. id, 'deid')[1]
  -- Bull deletes the job's debounce key even if a newer job holds it. That job's key is kept here.
  if key and redis.call('GET', base .. 'de:' .. key) == id then write('DEL', base .. 'de:' .. key) end
  write('ZREM', base .. 'priority', id)
  write('DEL', unpack(keys_of_job(base .. id)))
  local limited = redis.call('HMGET', base .. 'limiter:index', id)[1]
  if limited then
    write('SREM', limited, id)
    write('HDEL', base .. 'limiter:index', id)
  end
end

