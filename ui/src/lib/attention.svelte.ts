// Whether the attention panel is open: the header, a key and the palette open it.
import { connectionState } from './route.svelte';

export const attention = connectionState<{ open: boolean }>({ open: false });
