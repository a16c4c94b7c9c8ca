// Sends what is meant for the default port of Redis to REDIS_AT, for test suites that know no other: node --require ./port.js.
'use strict';
const net = require('net');
const connect = net.Socket.prototype.connect;
const [host, port] = process.env.REDIS_AT.split(':');
net.Socket.prototype.connect = function (...args) {
  const options = Array.isArray(args[0]) ? args[0][0] : args[0];
  if (options && +options.port === 6379) Object.assign(options, { host, port: +port });
  return connect.apply(this, args);
};
