set(LINK pb_encryption)
