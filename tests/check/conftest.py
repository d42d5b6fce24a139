from actions.conftest import place  # noqa: F401
from attach.conftest import stack  # noqa: F401
