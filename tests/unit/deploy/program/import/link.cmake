set(LINK pb_import)
