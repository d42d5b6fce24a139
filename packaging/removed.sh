#!/bin/sh
# Says, after the package was removed, what was not.
if [ "$1" = remove ]; then
    echo "Onceover's data was not removed. To delete it, remove ~/.local/share/onceover for each user."
fi
