extern "C" {
#include "frontend/verify/dkim/rsa_keys.h"
}

#include <gtest/gtest.h>

#include <string>

TEST(RsaKeys, AKeyIsFoundByItsOwnTextOnlyAlsoWhenAllPlacesAreTaken)
{
    for (int i = 0; i < 5000; i++) {
        std::string text = "key " + std::to_string(i);
        ASSERT_EQ(nullptr, rsa_keys_find(slice_str(text.c_str()))) << text;
        RSA *key = RSA_new();
        rsa_keys_keep(slice_str(text.c_str()), key);
        RSA_free(key);
        RSA *found = rsa_keys_find(slice_str(text.c_str()));
        ASSERT_EQ(key, found);
        RSA_free(found);
    }
}
