// The implementation is CommonJS so that `require` can load it too, as Jest does by default.
export { startBroker } from './index.js';
export type * from './types.js';
