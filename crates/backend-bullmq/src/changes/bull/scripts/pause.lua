-- Pauses or resumes a queue by renaming its list of ready jobs.
-- ARGV: "paused" or "resumed"
-- Returns: 1 applied, 0 both lists have jobs, so renaming one would delete the other
local is_pause = ARGV[1] == 'paused'
local from, to = is_pause and 'wait' or 'paused', is_pause and 'paused' or 'wait'
if exists(from) and exists(to) then return 0 end
-- A full Redis allows every write of a script that starts by deleting.
write('DEL', base .. 'meta-paused')
if exists(from) then write('RENAME', base .. from, base .. to) end
if is_pause then
  write('SET', base .. 'meta-paused', 1)
  write('HSET', base .. 'meta', 'paused', 1)
else
  write('HDEL', base .. 'meta', 'paused')
end
publish(ARGV[1], ARGV[1])
return commit(1)
