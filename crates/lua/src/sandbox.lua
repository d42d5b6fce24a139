-- Builds the environment of scripts: the safe part of Lua 5.1's library, and the libraries that Redis adds. Everything is read-only,
-- so no script can affect another.
local native = ...
local describe, command_error, protect, protect_with, freeze = native.describe, native.command_error, pcall, xpcall, table.freeze

local function keep(library, names)
  local kept = {}
  for name in string.gmatch(names, '%S+') do kept[name] = true end
  for name in pairs(library) do
    if not kept[name] then library[name] = nil end
  end
  return library
end

keep(_G, [[_G assert error getmetatable ipairs math next pairs rawequal rawget rawset select setmetatable string table tonumber
  tostring type unpack xpcall]])
keep(table, 'concat foreach foreachi getn insert maxn remove sort')
keep(math, [[abs acos asin atan atan2 ceil cos cosh deg exp floor fmod frexp huge ldexp log log10 max min modf pi pow rad random
  randomseed sin sinh sqrt tan tanh]]).mod = math.fmod
keep(string, 'byte char find format gmatch gsub len lower match rep reverse sub upper').gfind = string.gmatch
freeze(getmetatable(''))

-- Scripts expect a caught error to be a string.
local function with_text_error(succeeded, ...)
  if succeeded then return true, ... end
  local raised = ...
  if type(raised) == 'userdata' then return false, describe(raised) or raised end
  if type(raised) == 'table' and type(rawget(raised, 'err')) == 'string' then return false, raised.err end
  return false, raised
end

_G.pcall = function(...) return with_text_error(protect(...)) end

-- A handler expects the error of a command to be a table.
_G.xpcall = function(body, handler)
  return protect_with(body, function(raised) return handler(command_error(raised) or raised) end)
end

-- In Lua 5.1, the arguments and results of a library function share 8,000 stack slots.
local unpack_any = unpack
_G.unpack = function(list, first, last)
  local arguments = last and 3 or first and 2 or 1
  if type(list) ~= 'table' then error("bad argument #1 to 'unpack' (table expected, got " .. type(list) .. ')', 2) end
  if (last or #list) - (first or 1) + 1 + arguments > 8000 then error('too many results to unpack', 2) end
  return unpack_any(list, first, last)
end

_G.redis = {
  call = native.call,
  pcall = native.pcall,
  error_reply = function(text)
    text = string.gsub(text, '^%-', '')
    return {err = string.find(text, ' ', 1, true) and text or 'ERR ' .. text}
  end,
  status_reply = function(text) return {ok = text} end,
  acl_check_cmd = function(name)
    return native.has_command(name) or error({err = 'ERR Invalid command passed to redis.acl_check_cmd()'})
  end,
  setresp = function(version)
    if version ~= 2 then error({err = 'ERR Onceover supports only redis.setresp(2)'}) end
  end,
  sha1hex = native.sha1hex,
  replicate_commands = function() return true end,
  -- Redis writes these messages to its own log. Onceover discards them.
  log = function() end,
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  -- There are no replicas to choose from.
  set_repl = function() end,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = '7.2.0', REDIS_VERSION_NUM = 0x070200,
}
_G.cjson = {encode = native.encode, decode = native.decode, null = native.null}
_G.cmsgpack = {unpack = native.unpack}
_G.bit = native.bit

for _, library in ipairs({'bit', 'cjson', 'cmsgpack', 'math', 'redis', 'string', 'table'}) do
  freeze(setmetatable(_G[library], freeze({__index = function(_, name) native.note_missing(library .. '.' .. tostring(name)) end})))
end

freeze(setmetatable(_G, freeze({
  __index = function(_, name) error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2) end,
})))

-- Checks the values of a `for` loop. Luau would iterate over a table, whereas Lua 5.1 calls it.
return function(iterator, ...)
  if type(iterator) == 'table' and not (getmetatable(iterator) or {}).__call then
    error('attempt to call a table value (use pairs or ipairs to loop over a table)', 2)
  end
  return iterator, ...
end
