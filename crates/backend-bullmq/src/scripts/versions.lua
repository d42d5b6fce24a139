-- Identifies the content of a job or a deferred add: the digest of its payload, then that of its other saved fields. `versions.rs`
-- computes the same text for a copy. Also returns whether the hash has a payload.
local function content_version(hash)
  local fields = redis.pcall('HMGET', hash, 'data', 'name', 'opts', 'timestamp', 'priority')
  for index = 4, 5 do fields[index] = string.match(fields[index] or '', '^%d+$') or '' end
  local others = table.concat({fields[2] or '', fields[3] or '', fields[4], fields[5]}, ' ')
  return redis.sha1hex(fields[1] or '') .. redis.sha1hex(others), fields[1] and true
end

-- `expected` can also be only the payload's digest, or empty.
local function version_matches(version, expected)
  return string.sub(version, 1, #expected) == expected
end

-- Identifies a hash together with its content and delay. Returns nil if it has no payload.
local function work_version(hash)
  local version, has_payload = content_version(hash)
  return has_payload and version .. redis.sha1hex(hash .. (redis.call('HMGET', hash, 'delay')[1] or '')) or nil
end

