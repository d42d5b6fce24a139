// Preloaded into a bunqueue server. Freezes its clock at the timestamp in CLOCK_FILE, a 64-bit float that the test overwrites.
'use strict';

const { buffer } = globalThis.Bun.mmap(process.env.CLOCK_FILE);
const clock = new Float64Array(buffer, 0, 1);
Date.now = () => clock[0];
// The middle of the range removes the jitter from backoffs.
Math.random = () => 0.5;
