export { startBroker } from './broker.js';
export type * from './types.js';
