-- The beginning of each generated program. Redis's collector would remove the keys of deleted fields, and so change the order of pairs.
collectgarbage('stop')
math.randomseed(1)
local J, log, fuel = cjson.new(), {}, 0

local function show(v, depth)
  if v ~= v then return 'nan' end
  if type(v) == 'number' then return string.format('%.17g', v) end
  if type(v) == 'string' then return string.format('%q', v) end
  if type(v) == 'function' or type(v) == 'table' and depth > 2 then return type(v) end
  if type(v) ~= 'table' then return tostring(v) end
  local parts = {#v}
  for key, value in pairs(v) do parts[#parts + 1] = show(key, depth + 1) .. '=' .. show(value, depth + 1) end
  return '{' .. table.concat(parts, ' ') .. '}'
end
local function out(...)
  local parts = {}
  for i = 1, select('#', ...) do parts[i] = show(select(i, ...), 1) end
  log[#log + 1] = table.concat(parts, ', ')
  return ...
end
-- tick ends loops and recursion.
local function tick()
  fuel = fuel - 1
  if fuel < 0 then error('no fuel', 0) end
end
-- The sign of NaN and the range of conversions depend on the processor.
local function tame(n) return type(n) == 'number' and n > -2^31 and n < 2^31 and n or 7 end
local function short(s) return type(s) == 'string' and s:sub(1, 60) or 'other' end
local function copy(v, depth)
  if v ~= v then return 0 end
  if type(v) ~= 'table' then return v end
  local t = {}
  for key, value in pairs(depth > 0 and v or t) do t[key] = copy(value, depth - 1) end
  return t
end

local meta = {}
for i, event in ipairs{'add', 'sub', 'mul', 'div', 'mod', 'pow', 'unm', 'concat', 'call', 'index', 'newindex', 'len'} do
  meta['__' .. event] = function(...) out(event, ...) return i end
end
meta.__eq = function(a, b) return #a == #b end
meta.__lt = function(a, b) return #a < #b end

local n1, n2, n3, s1, s2, v1, v2 = 1, 2.5, -3, 'hello, big world', 'a=1;b=(2)', nil, true
local t1, t2, f1, f2 = {5, 3, 8}, {x = 1, y = 'z'}, out, function() end
local function case(number, f)
  fuel = 40
  log[#log + 1] = 'case ' .. number
  out(pcall(f, 4, 'five', nil))
  out(n1, n2, n3, s1, s2, v1, v2, t1, t2)
end
