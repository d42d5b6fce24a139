from actions.conftest import place  # noqa: F401
