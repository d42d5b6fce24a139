-- Checks a user's permissions for a preview. Changes nothing.
-- KEYS: a key of the queue, as `denial` needs it, and a key that the change writes
-- ARGV: the change's commands, '1' if it can use WATCH instead of a script
-- Returns the text of the error that the change would get, or an empty string.
local function may_run(...)
  local exists, is_allowed = pcall(redis.acl_check_cmd, ...)
  return exists and is_allowed
end

local denied
if not redis.acl_check_cmd then
  -- Redis 6 can only try a command. The first one is enough to recognize a read-only user.
  denied = denial(KEYS[1], string.match(ARGV[1], '%S+'))
elseif may_run('EVAL', '', '1', KEYS[2]) or (ARGV[2] == '1' and may_run('WATCH', KEYS[2])) then
  denied = denial(KEYS[2], ARGV[1])
else
  return "NOPERM this user has no permissions to run the 'eval' command"
end
return denied and denied.err or ''
