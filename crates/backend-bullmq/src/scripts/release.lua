-- Releases a deduplication key if it and its owner are unchanged.
-- KEYS: de:<key>, owner's hash, dn:<key>
-- ARGV: owner ID or "", owner's version, "1" to also delete the deferred add, that add's version in the plan, and that of its copy.
-- An unknown version is "".
-- Returns 1 if anything was deleted, otherwise 0.
local owner = redis.call('GET', KEYS[1]) or ''
-- The owner's ID may now be the name of a key of another type.
local job = redis.pcall('HMGET', KEYS[2], 'timestamp', 'finishedOn')
if owner ~= ARGV[1] or (job[2] or job[1] or '0') ~= ARGV[2] then return 0 end
if ARGV[3] == '1' and ARGV[4] ~= '' then
  local content, id = string.match(ARGV[4], '^(%x*) (.*)$')
  local deferred = redis.pcall('HMGET', KEYS[3], 'data', 'jid')
  local data = deferred[1] or ''
  if id ~= (deferred[2] or '') or (content ~= '' and content ~= tostring(#data) and content ~= redis.sha1hex(data)) then return 0 end
end
if ARGV[5] ~= '' and not version_matches(content_version(KEYS[3]), ARGV[5]) then return 0 end
local removed = redis.call('DEL', KEYS[1])
if ARGV[3] == '1' then removed = removed + redis.call('DEL', KEYS[3]) end
return removed > 0 and 1 or 0
