-- KEYS: the hashes of jobs and deferred adds
local versions = {}
for _, hash in ipairs(KEYS) do versions[#versions + 1] = work_version(hash) end
return versions
