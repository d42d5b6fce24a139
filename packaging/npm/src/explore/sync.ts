/** A flag that can be awaited. */
export class Signal {
  isSet = false;
  #resolve = (): void => {};
  readonly promise = new Promise<void>((resolve) => (this.#resolve = resolve));

  set(): void {
    this.isSet = true;
    this.#resolve();
  }
}

/** Runs tasks one at a time, in the order of the calls. */
export class Mutex {
  /** Resolves when all tasks so far have ended. */
  released: Promise<unknown> = Promise.resolve();
  #tasks = 0;

  get isHeld(): boolean {
    return this.#tasks > 0;
  }

  /** Starts the task synchronously if no other is running. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const result = (this.#tasks++ === 0 ? task() : this.released.then(task)).finally(() => this.#tasks--);
    this.released = result.catch(() => {});
    return result;
  }
}
