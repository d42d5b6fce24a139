-- Identifies the content of a job or a deferred add. Returns nil if the hash has no payload.
local function work_version(hash)
  local fields = redis.call('HMGET', hash, 'data', 'timestamp', 'name', 'opts')
  if not fields[1] then return nil end
  return redis.sha1hex(table.concat({hash, redis.sha1hex(fields[1]), fields[2] or '', fields[3] or '', fields[4] or ''}, ' '))
end
