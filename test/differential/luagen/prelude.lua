local trace, fuel = {}, 60
local function show(v, depth)
  local kind = type(v)
  if kind == "number" then return v ~= v and "nan" or ("%.17g"):format(v) end
  if kind == "string" then return "'" .. v .. "'" end
  if kind == "boolean" then return tostring(v) end
  if kind ~= "table" or depth > 2 then return kind end
  local parts = {}
  for k, x in next, v do parts[#parts + 1] = show(k, 3) .. "=" .. show(x, depth + 1) end
  table.sort(parts)
  return "{" .. table.concat(parts, ",") .. "}"
end
local function T(...)
  if #trace < 300 then
    local values = {...}
    for i = 1, select("#", ...) do values[i] = show(values[i], 0) end
    trace[#trace + 1] = table.concat(values, " ")
  end
  return ...
end
local function result(ok, err) return table.concat(trace, "\n") .. "\n" .. (ok and "finished" or show(err, 0)) end
local function spent() fuel = fuel - 1 return fuel < 0 end
local function int(x) return x > -1e9 and x < 1e9 and math.floor(x) + 0 or 7 end
local function cut(s) return s:sub(1, 40) end
local meta = {}
local function object(v) return setmetatable({v = v}, meta) end
for event, value in pairs {add = 1, sub = 2, mul = 3, div = 4, mod = 5, pow = 6, unm = 7, len = 8, concat = "c", index = 9, newindex = 0, call = 10} do
  meta["__" .. event] = function(...) T(event, ...) return value, "more" end
end
meta.__eq = function(l, r) T("eq", l, r) return l.v == r.v and 1 or nil end
meta.__lt = function(l, r) T("lt", l, r) return l.v < r.v and 0 end
meta.__le = function(l, r) T("le", l, r) return l.v <= r.v end
meta.__tostring = function(o) return "object" end
local function add(self, n, ...) self.x = self.x + n return self.x, ... end
local n0, s0, a0, q0, r0, o0 = 3, "some text", nil, {3, 1, 2}, {x = 1, y = 2, s = "r", add = add}, object(1)
local function f0(l, r, ...) return l - r, ... end
