/**
 * Loads Node's HTTP modules on first use, because a restore never needs them. A static import would also load
 * `fetch`, which accounts for a tenth of every command's startup time.
 */
export const loadHttp = () => process.getBuiltinModule('node:http');
export const loadHttp2 = () => process.getBuiltinModule('node:http2');
