-- Shared by the scripts that send several writes. Redis does not roll a script back, so a missing permission must be found before
-- the first write.

-- Returns an error reply if the user cannot run one of the commands in `names` (separated by spaces), otherwise nil.
-- `meta` is a key of the queue that is neither a list nor a set. To check `INCR`, it must not be a string either.
--
-- Redis 6 has no `acl_check_cmd`, so each command is called with arguments that change nothing: they are invalid, or name a key
-- that does not exist or has the wrong type. A full Redis refuses only a script's first write, so list that command first.
local function denial(meta, names)
  local absent = meta .. ':absent'
  local harmless = {
    HSET = {absent, 'x', 'x', 'x'}, SET = {absent, 'x', 'x'}, ZADD = {absent, 'x', 'x'}, XADD = {absent, 'x', 'x', 'x'},
    INCR = {meta}, LPUSH = {meta, 'x'}, RPUSH = {meta, 'x'}, SADD = {meta, 'x'}, RENAME = {absent, absent},
    HDEL = {absent, 'x'}, ZREM = {absent, 'x'}, GET = {absent}, LPOS = {absent, 'x'}, ZSCORE = {absent, 'x'},
    LREM = {absent, 1, 'x'}, LSET = {absent, 0, 'x'}, LTRIM = {absent, 0, 0}, ZRANGE = {absent, 0, 0},
    LRANGE = {absent, 0, 0}, ZREVRANGEBYSCORE = {absent, 0, 0}, SREM = {absent, 'x'},
    LINSERT = {absent, 'BEFORE', 'x', 'x'},
  }
  local can_probe = not redis.acl_check_cmd and redis.call('EXISTS', meta) == 1
  for name in string.gmatch(names, '%S+') do
    local args, exists, is_allowed = harmless[name] or {absent}, true, true
    if redis.acl_check_cmd then
      exists, is_allowed = pcall(redis.acl_check_cmd, name, unpack(args))
    elseif can_probe then
      local reply = redis.pcall(name, unpack(args))
      local message = type(reply) == 'table' and reply.err or ''
      if string.find(message, 'OOM ') then return redis.error_reply('OOM command not allowed when used memory > maxmemory') end
      exists, is_allowed = not string.find(message, 'Unknown Redis command'), not string.find(message, 'The user executing')
    end
    if not exists then return redis.error_reply("ERR unknown command '" .. string.lower(name) .. "'") end
    if not is_allowed then
      return redis.error_reply("NOPERM this user has no permissions to run the '" .. string.lower(name) .. "' command")
    end
  end
end

