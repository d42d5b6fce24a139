// A BullMQ handler that charges twice, and its fix.
//
// A deduplication key prevents a second job, but not a second run of the same job. A job runs again after any error, and after a lost
// acknowledgment.

/** @typedef {{ order: number, cents: number }} Order */
/** @typedef {{ payments: Payments, sendReceipt: (order: number) => Promise<void> }} Services */

const HOUR = 60 * 60 * 1000;

/** A fake payment provider. Like a real one, it ignores a charge whose idempotency key it has already seen. */
export class Payments {
  /** @type {number[]} */
  charges = [];
  /** @type {Set<string>} */
  #seenKeys = new Set();

  /**
   * @param {number} cents
   * @param {string} [idempotencyKey]
   */
  async charge(cents, idempotencyKey) {
    if (idempotencyKey && this.#seenKeys.has(idempotencyKey)) return;
    if (idempotencyKey) this.#seenKeys.add(idempotencyKey);
    this.charges.push(cents);
  }
}

/**
 * @param {import('bullmq').Queue<Order>} queue
 * @param {Order} order
 */
export async function requestCharge(queue, order) {
  await queue.add('charge', order, {
    deduplication: { id: `order-${order.order}`, ttl: 24 * HOUR },
    attempts: 5,
    backoff: { type: 'exponential', delay: HOUR },
  });
}

/**
 * Charges each time the job runs. This is the bug.
 * @param {Services} services
 * @param {Order} order
 */
export async function chargeUnsafely({ payments, sendReceipt }, { order, cents }) {
  await payments.charge(cents);
  await sendReceipt(order);
}

/**
 * Charges each order once, however often its job runs.
 * @param {Services} services
 * @param {Order} order
 */
export async function chargeOnce({ payments, sendReceipt }, { order, cents }) {
  await payments.charge(cents, `order-${order}`);
  await sendReceipt(order);
}
