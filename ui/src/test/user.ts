// A simulated user who waits until an element takes clicks.
import { waitFor } from '@testing-library/svelte';
import userEvent, { type UserEvent } from '@testing-library/user-event';

function takesClicks(element: Element | null): boolean {
  if (!element) return true;
  const value = getComputedStyle(element).pointerEvents;
  return value ? value !== 'none' : takesClicks(element.parentElement);
}

/** A dialog or menu blocks the pointer until a timer fires after it has closed. */
async function untilClickable(element: Element): Promise<void> {
  if (takesClicks(element)) return;
  await waitFor(() => {
    if (!takesClicks(element)) throw new Error('The element has pointer-events: none.');
  });
}

/** Use this instead of `userEvent.setup()`. */
export function setupUser(): UserEvent {
  const user = userEvent.setup();
  const whenClickable =
    <Rest extends unknown[]>(act: (element: Element, ...rest: Rest) => Promise<void>) =>
    (element: Element, ...rest: Rest) =>
      untilClickable(element).then(() => act(element, ...rest));
  return { ...user, click: whenClickable(user.click), type: whenClickable(user.type) };
}
